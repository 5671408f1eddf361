import { expect, test } from "bun:test"
import { TIMESTAMP_MAX } from "@reefkv/wire"
import { Effect } from "effect"
import { toBytes } from "../../../src/contract/Bytes.ts"
import { someKey } from "../../../src/txn/history/Holds.ts"
import { makeReads } from "../../../src/txn/reads/makeReads.ts"
import { ReadSet } from "../../../src/txn/reads/ReadSet.ts"
import { recording } from "../../../src/txn/reads/RecordedReads.ts"
import { TimestampFloor } from "../../../src/txn/requests/TimestampFloor.ts"
import { Timestamps } from "../../../src/txn/requests/Timestamps.ts"
import { valueAtOnce, withoutTimestamp } from "../../reads.ts"
import { idle } from "../SteppedTime.ts"
import { down, rangeOf, schedulerTs, start } from "./fakeStore.ts"

const a = toBytes("a")

const client = (store?) => {
  const [t, checked] = [start(store), []]
  const history = { check: (_where, ts) => Effect.sync(() => checked.push(ts)) }
  return Object.assign(t, { checked }, makeReads(t.parts, t.clearLocks, history))
}

test("a snapshot returns a batch in the order of its keys, and records it if asked to", async () => {
  const [t, set] = [client(), new ReadSet()]
  const values = await t.run(t.snapshot(recording(set, { timeoutMs: 30 })).batchGet(["c", "z", "a"]))
  expect([values, set.keys.size, t.sent("timeoutMs")]).toEqual([[toBytes("C"), undefined, toBytes("A")], 3, [30]])
})

test("the newest value is read without a timestamp, except while a watch waits for its own", () => {
  const t = client({ isInProcess: true })
  expect([withoutTimestamp(t, a), t.sent("version"), t.asked]).toEqual([{ value: toBytes("A") }, [TIMESTAMP_MAX], []])
  t.replies.push({ version: TIMESTAMP_MAX })
  expect(withoutTimestamp(t, a)).toBeUndefined()
  t.beginMoment()
  expect(withoutTimestamp(t, a)).toBeUndefined()
})

test("the newest value needs a timestamp while an undetermined transaction can still commit", () => {
  const t = client({ isInProcess: true })
  const floor = new TimestampFloor(t.parts.routing.pd, t.parts.routing.runner)
  const reads = makeReads(Object.assign(t.parts, { timestamps: new Timestamps(floor) }), t.clearLocks, undefined)
  expect(withoutTimestamp(reads, a)).toEqual({ value: toBytes("A") })
  floor.raise(1n, 2n)
  t.slow.scheduler = true
  expect(withoutTimestamp(reads, a)).toBeUndefined()
})

test("synchronous reads fail on a closed client", () => {
  const t = client({ isInProcess: true })
  const snapshot = t.snapshot()
  t.closed = down
  expect(() => valueAtOnce(snapshot, "a")).toThrow(down)
  expect(() => withoutTimestamp(t, a)).toThrow(down)
})

test("a hold takes no timestamp, and never reads the empty key", async () => {
  const t = client()
  const snapshot = t.snapshot()
  for (const key of [undefined, "", "a"]) snapshot.hold(key)
  expect(t.asked).toEqual([])
  await t.run(snapshot.timestamp)
  expect(t.held()).toEqual([someKey, someKey, a].map((key) => ({ key, ts: schedulerTs })))
})

test.each([true, false])("a hold checks a given timestamp first only on TiKV: %p", async (isTikv) => {
  const t = client({ isTikv })
  t.snapshot({ timestamp: 7n }).hold("a")
  await idle()
  expect([t.held(), t.checked]).toEqual([[{ ts: 7n, key: a }], isTikv ? [7n] : []])
})

test("TiKV gets no read in the future, and no request for a block", async () => {
  const t = client({ isTikv: true })
  await expect(t.run(t.commitTsAt(a, 900n))).rejects.toThrow("in the future")
  await expect(t.run(t.snapshot({ timestamp: 900n }).get("a"))).rejects.toThrow("in the future")
  await expect(t.run(t.readBlock(rangeOf("", ""), 7n))).rejects.toThrow("use a scan")
  expect(t.requests).toEqual([])
})
