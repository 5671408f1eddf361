import { expect, test } from "bun:test"
import { TIMESTAMP_MAX } from "@reefkv/wire"
import { Effect } from "effect"
import { ReadBarriers } from "../../../../src/txn/history/tikv/ReadBarriers.ts"
import { at, never, run, start } from "../fakePd.ts"

const minuteMs = 60_000

const reading = () => {
  const t = start()
  const reads = new ReadBarriers(t.routing)
  return Object.assign(t, { reads, hold: (ts: bigint) => run(reads.hold(ts, never)) })
}

test("a barrier covers its minute and all later ones, and an older reader gets its own", async () => {
  const t = reading()
  const [older, newer] = [t.nowMs - 5 * minuteMs, t.nowMs - 2 * minuteMs]
  for (const ms of [newer + 7, newer, t.nowMs, older + 7]) await t.hold(at(ms))
  expect([...t.barriers.values()]).toEqual([at(newer), at(older)])
  expect(t.calls.filter((name) => name === "SetGCBarrier")).toHaveLength(2)
})

test("a hold below the safe point fails, and is then refused without a request", async () => {
  const t = reading()
  t.txnSafePoint = at(t.nowMs - minuteMs)
  const hold = () => expect(t.hold(t.txnSafePoint - 1n)).rejects.toMatchObject({ code: "history-collected" })
  await hold()
  t.calls.length = 0
  await hold()
  expect([await t.hold(t.txnSafePoint), t.calls]).toEqual([undefined, []])
})

test("a read of the newest versions needs no barrier", async () => {
  const t = reading()
  await run(t.reads.check(TIMESTAMP_MAX, never))
  expect(t.calls).toEqual([])
})

test("concurrent readers share their requests to PD", async () => {
  const callsOf = async (readers: number) => {
    const t = reading()
    const { call } = t.routing.pd
    t.routing.pd.call = (...args) => Effect.andThen(Effect.yieldNow, call(...args))
    await Promise.all(Array.from({ length: readers }, () => run(t.reads.check(at(t.nowMs), never))))
    return t.calls
  }
  expect(await callsOf(5)).toEqual(await callsOf(1))
})
