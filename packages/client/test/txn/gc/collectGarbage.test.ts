/** No old version may be deleted while a lock of an older transaction remains. */
import { describe, expect, test } from "bun:test"
import { KEYSPACE_ID_MAX, makeAllKeyspacesCodec, makeKeyCodec, splitKeyspace } from "@reefkv/wire"
import { Effect } from "effect"
import { toBytes } from "../../../src/contract/Bytes.ts"
import { collectGarbage, endTransactionsBefore } from "../../../src/txn/gc/collectGarbage.ts"
import { at, hourMs, never, run } from "../history/fakePd.ts"
import { withLocks } from "./lockedStore.ts"

const keys = [..."abc"].map(toBytes)
const end = (t, options?, deadlineMs = never) => run(endTransactionsBefore(t.parts, 5_000n, deadlineMs, options))

test.each([
  [hourMs, at(9 * hourMs)],
  [99 * hourMs, 0n]
])("a collection with a history of %d ms forbids reads, resolves locks, and only then deletes", async (ms, wanted) => {
  const [t, steps] = [withLocks(keys), []]
  const step = (name, result) => (ts) => Effect.sync(() => steps.push([name, ts, t.store.locks.size]) && result)
  const safePoints = { advanceTxnSafePoint: step("forbid", 7n), advanceGcSafePoint: step("delete") }
  expect(await run(collectGarbage(t.parts, safePoints, ms, never))).toBe(7n)
  expect(steps).toEqual([
    ["forbid", wanted, 3],
    ["delete", 7n, 0]
  ])
})

test("a region is scanned again after a full page of locks", async () => {
  const t = withLocks([...Array.from({ length: 1_025 }, (_, i) => toBytes(`a${1_000 + i}`)), toBytes("c")], ["b"])
  await end(t)
  expect([t.store.locks.size, t.store.scanned]).toEqual([0, ["", "", "b"]])
})

test("a region is scanned again if one lock has refused the scan", async () => {
  const t = withLocks(keys)
  t.store.scanReplies.push({ error: { locked: t.store.locks.get(2n) }, locks: [] })
  await end(t)
  expect([t.store.locks.size, t.store.scanned]).toEqual([0, ["", ""]])
})

test("any other refusal of the scan is reported", async () => {
  const t = withLocks(keys)
  t.store.scanReplies.push({ error: { abort: "not today" }, locks: [] })
  await expect(end(t)).rejects.toThrow("not today")
})

test("a lock that cannot be resolved yet is waited for, until the deadline", async () => {
  const t = withLocks(keys)
  t.store.statusReplies.push({ lockTtl: 1 })
  await expect(end(t, {}, t.nowMs)).rejects.toThrow("stayed locked by an old transaction")
  t.store.statusReplies.push({ lockTtl: 1 })
  await end(t)
  expect([t.store.locks.size, t.sleeps.length]).toEqual([0, 1])
})

test("the work pauses at the given time, and continues from the returned key", async () => {
  const t = withLocks(keys, ["b", "c"])
  t.store.onScan = () => t.nowMs++
  const from = await end(t, { pauseMs: t.nowMs + 2 })
  expect([from, t.store.locks.size]).toEqual([toBytes("c"), 1])
  expect([await end(t, { from }), t.store.locks.size, t.store.scanned]).toEqual([undefined, 0, ["", "b", "c"]])
})

describe("keyspaces with their own safe points", () => {
  const ids = [1, 2, 2, 3, KEYSPACE_ID_MAX]
  const keyspacesLeft = async (act) => {
    const locked = ids.map((id, i) => makeKeyCodec("V2", "txn", id).encodeKey(toBytes(`${i}`)))
    const t = withLocks(locked, [], makeAllKeyspacesCodec("txn"))
    t.answers.GetGCState = ({ keyspaceScope: { keyspace } }) => ({
      gcState: { isKeyspaceLevelGc: keyspace.value === 2 || keyspace.value === KEYSPACE_ID_MAX }
    })
    t.routing.pd.advanceTxnSafePoint = Effect.succeed
    await run(act(t))
    return [...t.store.locks.values()].map(({ key }) => splitKeyspace(key).keyspaceId)
  }

  test("keep their locks when the cluster's safe point advances", async () => {
    const left = await keyspacesLeft((t) => collectGarbage(t.parts, t.routing.pd, 0, never))
    expect(left).toEqual([2, 2, KEYSPACE_ID_MAX])
  })

  test("lose their locks when their own safe point advances", async () => {
    expect(await keyspacesLeft((t) => collectGarbage(t.parts, { ...t.routing.pd }, 0, never))).toEqual([])
  })
})
