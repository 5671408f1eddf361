import { expect, test } from "bun:test"
import { GrpcCode, GrpcError } from "@reefkv/rpc"
import { historyStartName, makeKeyCodec } from "@reefkv/wire"
import { Effect } from "effect"
import { KvError } from "../../../src/contract/KvError.ts"
import { HistoryStart } from "../../../src/txn/history/HistoryStart.ts"
import { never, refusal, run, start } from "./fakePd.ts"

const restoredAt = (ts: number) => Effect.succeed({ records: [{ text: `${ts}` }] })
const failure = (reason: string, cause?: GrpcError) => Effect.fail(new KvError({ reason, message: reason, cause }))

/** A scheduler that gives the answers in order. */
const answering = (answers, codec?) => {
  const [t, requests] = [start(true, codec), []]
  t.routing.pd.call = (_method, request) => answers[requests.push(request) - 1]
  const history = new HistoryStart(t.routing)
  const checkAfter = (ms: number, ts: bigint) => {
    t.nowMs += ms
    return run(history.check("snapshot", ts, never)).then(
      () => "passed",
      ({ reason }) => reason
    )
  }
  return { checkAfter, pd: t.routing.pd, requests }
}

test("a later restore of the keyspace is noticed after a second, and an earlier record changes nothing", async () => {
  const { checkAfter, requests } = answering([5, 9, 5].map(restoredAt), makeKeyCodec("V2", "txn", 3))
  const results = []
  for (const ms of [0, 999, 1, 1_000]) results.push(await checkAfter(ms, 7n))
  expect(results).toEqual(["passed", "passed", "too-old", "too-old"])
  expect(requests.map(({ listPrefixes }) => listPrefixes)).toEqual(Array(3).fill([historyStartName(3)]))
})

test("a scheduler in this process is asked for each check", async () => {
  const { checkAfter, pd, requests } = answering([])
  const records = [[], [{ text: "9" }]]
  pd.updateBackupState = () => Effect.sync(() => records.shift())
  expect([await checkAfter(0, 7n), await checkAfter(0, 7n), requests]).toEqual(["passed", "too-old", []])
})

test.each([
  ["lacks the record", failure("refused", new GrpcError({ code: GrpcCode.unimplemented, message: "unknown method" }))],
  ["hides the record", failure("denied")]
])("an earlier scheduler that %s is asked again after a minute", async (_what, answer) => {
  const { checkAfter } = answering([answer, restoredAt(9)])
  expect([await checkAfter(0, 7n), await checkAfter(59_999, 7n), await checkAfter(1, 7n)]).toEqual([
    "passed",
    "passed",
    "too-old"
  ])
})

test.each([
  ["times out", failure("deadline"), "deadline", "passed"],
  ["reports an error in the header", Effect.succeed(refusal), "unavailable", "passed"],
  ["is closed", failure("closed"), "closed", "closed"]
])("the last answer bridges only an outage: the scheduler %s", async (_what, answer, atFirst, later) => {
  const { checkAfter } = answering([answer, restoredAt(5), answer])
  expect([await checkAfter(0, 7n), await checkAfter(0, 7n), await checkAfter(1_000, 7n)]).toEqual([
    atFirst,
    "passed",
    later
  ])
})
