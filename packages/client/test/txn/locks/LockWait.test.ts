import { expect, test } from "bun:test"
import { Effect } from "effect"
import { LockWait } from "../../../src/txn/locks/LockWait.ts"
import {
  bytes,
  grantedAt,
  inTurn,
  itemsOf,
  lockAt,
  outerRun,
  refusedWith,
  scriptedStores,
  unreachable
} from "../scriptedStores.ts"

const setUp = (options = {}) => {
  const stores = scriptedStores()
  const call = stores.newCall(options)
  const wait = new LockWait(stores.parts, stores.clearLocks, call)
  const granted = []
  const txn = { startTs: 1n, primary: bytes("a"), lockTtlMs: 1, forUpdateTs: 1n }
  const ask = (letters: string, waitMsMax?: number) =>
    wait.ask(itemsOf(letters), txn, (locks) => granted.push(...locks), waitMsMax)
  return { ...stores, ask, call, granted, wait }
}
const locked = lockAt("a")

test.each([
  ["half of a request's timeout", 15_000, undefined, 2_500n],
  ["half of the call's remaining time", 301, undefined, 150n],
  ["the caller's limit", 15_000, 200, 200n],
  ["1 ms, because 0 stands for the store's default", 1, undefined, 1n]
])("the store waits for %s", (_, timeoutMs, waitMsMax, waitTimeout) => {
  const { ask, run, sent } = setUp({ timeoutMs })
  run(ask("a", waitMsMax))
  expect(sent("pessimisticLock")).toMatchObject([{ waitTimeout }])
})

test("the keys of several regions are granted or refused separately", () => {
  const { answers, ask, granted, run } = setUp()
  const refusal = refusedWith({ locked })
  answers.pessimisticLock = inTurn(refusal, { values: [bytes("1")] }, { values: [bytes("")], notFounds: [true] })
  expect(run(ask("abc"))).toEqual({ items: itemsOf("a"), errors: refusal.errors })
  expect(granted).toEqual([
    { key: bytes("b"), value: bytes("1"), conflictTs: 0n },
    { key: bytes("c"), value: undefined, conflictTs: 0n }
  ])
})

test("a lock that is granted after an interruption is still reported, so that it can be removed", () => {
  const { advance, answers, ask, fork, granted } = setUp()
  answers.pessimisticLock = () => ({ ...grantedAt(7n, "1"), afterMs: 50 })
  fork(ask("a")).interruptUnsafe()
  advance(50)
  expect(granted).toEqual([{ key: bytes("a"), value: bytes("1"), conflictTs: 7n }])
})

test("the late locks of an interrupted call with several keys are reported too", () => {
  const { advance, answers, ask, fork, granted } = setUp()
  answers.pessimisticLock = () => ({ values: [bytes("1")], afterMs: 50 })
  const asking = fork(ask("abc"))
  advance(10)
  asking.interruptUnsafe()
  advance(50)
  expect(granted.map(({ key }) => ({ key }))).toEqual(itemsOf("abc"))
})

test("a request that fails ends the wait with its error", () => {
  const { answers, ask, failureOf } = setUp()
  answers.pessimisticLock = () => unreachable
  expect(failureOf(ask("a"))).toBe(unreachable)
})

test("time counts as contention once, and only if another transaction had the key", () => {
  const { advance, answers, ask, call, run, wait } = setUp()
  const counted = () => [call.contention.key, call.contention.waitedMs]
  answers.pessimisticLock = inTurn(grantedAt(0n), { ...grantedAt(7n), afterMs: 30 })
  run(ask("a"))
  expect([run(wait.heldOf([])), ...counted()]).toEqual([undefined, undefined, 0])
  run(ask("b"))
  expect(counted()).toEqual([bytes("b"), 30])
  advance(20)
  answers.checkTxnStatus = () => ({ lockTtl: 3_000 })
  expect([run(wait.heldOf([locked])), ...counted()]).toEqual([locked, bytes("a"), 50])
})

test.each([
  [99, undefined, 2],
  [100, undefined, 0],
  [19, 40, 2],
  [20, 40, 0]
])("a refusal after %d ms (limit %p) is followed by a pause of %d ms", (afterMs, waitMsMax, pauseMs) => {
  const { answers, ask, nowMs, run, wait } = setUp()
  answers.pessimisticLock = () => refusedWith({ locked }, afterMs)
  run(Effect.andThen(ask("a", waitMsMax), () => wait.pass(locked)))
  expect([nowMs() - afterMs, wait.pausedMs]).toEqual([pauseMs, pauseMs])
})

test("the wait fails 10 ms before the deadline, and names the key and the time", () => {
  const { advance, failureOf, run, wait } = setUp({ timeoutMs: 100 })
  advance(88)
  run(wait.pass(locked))
  const { code, message, reason } = failureOf(Effect.suspend(() => wait.pass(locked)))
  expect([reason, code]).toEqual(["conflict", "contention"])
  expect(message).toMatch(/: a stayed locked by another transaction.* 90 ms behind/)
})

test("the pauses grow", () => {
  const { nowMs, run, wait } = setUp()
  for (let i = 0; i < 3; i++) run(wait.pass(locked))
  expect(nowMs()).toBe(2 + 4 + 8)
})

test("a wait releases the rerun lock of the outer transaction, and gives up on a lock of its function", () => {
  let releases = 0
  const outer = outerRun({ rerunLock: { hasLockAt: () => true, release: () => releases++ } })
  const { advance, failureOf, run, wait } = setUp({ outer })
  run(wait.pass(locked))
  expect(releases).toBe(1)
  advance(5_000)
  expect(failureOf(wait.pass(locked)).reason).toBe("invalid-argument")
})
