import { expect, test } from "bun:test"
import { TIMESTAMP_MAX } from "@reefkv/wire"
import { Effect } from "effect"
import { RegionSweeps } from "../../../src/txn/locks/RegionSweeps.ts"
import { denied, lockAt, otherTs, pessimistic, scriptedStores, unreachable } from "../scriptedStores.ts"

const setUp = () => {
  const stores = scriptedStores()
  return { ...stores, sweeps: new RegionSweeps(stores.parts) }
}

test("each region gets one request without keys, with more time for a large transaction", () => {
  const { run, sent, sweeps } = setUp()
  const locks = ["a1", "a2", "b"].map((key) => lockAt(key, { txnSize: 2_000n }))
  expect(run(sweeps.start(locks, 9n))).toBe(true)
  const request = { keys: [], startVersion: otherTs, commitVersion: 9n, deadlineMs: 16_000 }
  expect(sent("resolveLock")).toMatchObject([request, request])
})

test("calls share a running sweep only for the same transaction and kind of lock", () => {
  const { run, sweeps, takeLog } = setUp()
  const locks = [lockAt("a1"), lockAt("a2"), lockAt("a3", pessimistic), lockAt("a4", { lockVersion: 1n })]
  expect(run(Effect.all(locks.map((lock) => sweeps.start([lock], 0n))))).toEqual([true, true, true, true])
  expect(takeLog()).toEqual(["resolveLock", "pessimisticRollback", "resolveLock"])
  run(sweeps.start([locks[0]], 0n))
  expect(takeLog()).toEqual(["resolveLock"])
})

test.each([
  [7n, 7n],
  [0n, TIMESTAMP_MAX]
])("a sweep from a pessimistic lock at %p keeps the locks after %p", (lockForUpdateTs, forUpdateTs) => {
  const { run, sent, sweeps } = setUp()
  run(sweeps.start([lockAt("a", { ...pessimistic, lockForUpdateTs })], 0n))
  expect(sent("pessimisticRollback")).toMatchObject([{ keys: [], forUpdateTs }])
})

test("at most 32 sweeps run at once", () => {
  const { run, sweeps } = setUp()
  const all = Array.from({ length: 33 }, (_, i) => sweeps.start([lockAt("a", { lockVersion: BigInt(i + 1) })], 0n))
  expect(run(Effect.all(all))).toEqual([...Array(32).fill(true), false])
})

test.each([
  ["is refused", "resolveLock", {}, { error: denied }],
  ["of pessimistic locks is refused", "pessimisticRollback", pessimistic, { errors: [denied] }],
  ["fails", "resolveLock", {}, unreachable]
])("the locks do not count as removed if one sweep %s", (_, name, kind, answer) => {
  const { answers, run, sent, sweeps } = setUp()
  answers[name] = () => (sent(name).length === 2 ? answer : {})
  expect(run(sweeps.start([lockAt("a", kind), lockAt("b", kind)], 0n))).toBe(false)
})
