/** When holds read, and where. */
import { expect, spyOn, test } from "bun:test"
import { makeKeyCodec } from "@reefkv/wire"
import { Effect } from "effect"
import { KvError } from "../../../src/contract/KvError.ts"
import { Holds, holdEveryMs, someKey } from "../../../src/txn/history/Holds.ts"
import { SteppedTime } from "../SteppedTime.ts"

const holderAt = (ts: bigint) => ({ held: () => ({ ts, key: someKey }) })
const answer = (abort?: string) => Effect.succeed({ reply: { value: { error: abort && { abort } } } })

const start = (answerAt = (_ts: bigint) => answer(), others = {}, kept?) => {
  const [time, read] = [new SteppedTime(), []]
  const run = (command) => {
    const { version } = command.transport.request({}).value
    read.push(version)
    return answerAt(version)
  }
  const runner = { run, nowMs: () => time.nowMs }
  const holds = new Holds({ pd: {}, codec: makeKeyCodec("V1", "txn"), runner, ...others }, kept)
  time.fork(holds.run())
  /** Returns the timestamps that are read in the next interval. */
  const interval = () => time.advance(holdEveryMs).then(() => read.splice(0))
  return { holds, interval, time }
}

test("a client without holders has no timer", async () => {
  const { holds, interval, time } = start()
  const holder = holderAt(7n)
  for (const _ of [1, 2]) {
    expect([await interval(), time.sleepers.size]).toEqual([[], 0])
    holds.add(holder)
    expect([await interval(), await interval()]).toEqual([[7n], [7n]])
    holds.delete(holder)
  }
})

test("a hold whose reader was freed stops the timer too", async () => {
  const { holds, interval, time } = start()
  const hold = holds.hold(holderAt(7n).held)
  expect(await interval()).toEqual([hold.held().ts])
  const deref = spyOn(WeakRef.prototype, "deref").mockReturnValue(undefined)
  try {
    expect([await interval(), await interval(), time.sleepers.size]).toEqual([[], [], 0])
  } finally {
    deref.mockRestore()
  }
})

test("the eight oldest timestamps are read in each interval, even if no store answers", async () => {
  const { holds, interval } = start(() => Effect.never)
  for (let ts = 9n; ts > 0n; ts--) holds.add(holderAt(ts))
  for (const _ of [1, 2]) expect(await interval()).toEqual([1n, 2n, 3n, 4n, 5n, 6n, 7n, 8n])
})

test("collected timestamps are given up in whatever order the stores refuse them, and other refusals are retried", async () => {
  const { holds, interval } = start((ts) =>
    Effect.delay(answer(ts < 3n ? `the data at timestamp ${ts} was garbage collected` : "busy"), 10 - Number(ts))
  )
  for (const ts of [1n, 2n, 3n]) holds.add(holderAt(ts))
  expect([await interval(), await interval()]).toEqual([[1n, 2n, 3n], [3n]])
})

test("on TiKV, a barrier is tried again after a failure, unless its versions are collected", async () => {
  const asked = []
  const hold = (ts) => {
    asked.push(ts)
    return Effect.fail(new KvError({ reason: "refused", code: ts === 1n ? "history-collected" : undefined }))
  }
  const pd = { servers: { known: () => ({ name: "TiKV" }) } }
  const { holds, interval } = start(undefined, { pd }, { ofTikv: () => Effect.succeed({ hold }) })
  for (const ts of [1n, 2n]) holds.add(holderAt(ts))
  expect([await interval(), await interval(), asked]).toEqual([[], [], [1n, 2n, 2n]])
})

test("without a leader, a hold reads at every peer once the region is cached", async () => {
  const asked = []
  let cached: unknown
  const call = (_method, { context }) => Effect.sync(() => asked.push(context.peer.storeId))
  const { holds, interval } = start(() => Effect.fail(new KvError({ reason: "deadline", message: "no leader" })), {
    cache: { locate: () => cached },
    stores: { connected: () => ({ call }) }
  })
  holds.add(holderAt(7n))
  await interval()
  cached = { context: {}, region: { id: 2, peers: [{ storeId: 4 }, { storeId: 5 }] } }
  await interval()
  expect(asked).toEqual([4, 5])
})
