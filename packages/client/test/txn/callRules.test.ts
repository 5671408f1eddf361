/** The state that the attempts of one call share, and the queue of reruns. */
import { expect, test } from "bun:test"
import { KvError } from "../../src/contract/KvError.ts"
import { Contention } from "../../src/txn/call/Contention.ts"
import { Nesting } from "../../src/txn/call/Nesting.ts"
import { TimeLimit } from "../../src/txn/call/TimeLimit.ts"
import { RerunQueue } from "../../src/txn/retries/RerunQueue.ts"

const key = Uint8Array.of(97)

test("only a default timeout grows, by the largest write and up to a bound", () => {
  const [given, usual] = [new TimeLimit(5, 100, false), new TimeLimit(5, 100, true)]
  for (const limit of [given, usual]) for (const keys of [2_000, 20]) limit.allowFor(keys, 1_024)
  expect([given.deadlineMs, usual.deadlineMs]).toEqual([105, 1_106])
  usual.allowFor(1e9, 0)
  expect(usual.deadlineMs).toBe(300_105)
})

test("a request that is sent late gets time for its answer", () => {
  const at = (timeoutMs: number, nowMs: number, isContended: boolean) =>
    new TimeLimit(0, timeoutMs, false).answerDeadlineMs(nowMs, { isContended })
  expect([at(9_000, 0, false), at(9_000, 8_000, false), at(100, 90, false), at(100, 90, true)]).toEqual([
    9_000, 10_000, 190, 2_090
  ])
})

test("a timeout is put down to contention if that took half of the time", () => {
  const contention = new Contention()
  const error = new KvError({ reason: "deadline", message: "late" })
  expect(contention.named(error)).toBe(error)
  for (const ms of [20, 30]) contention.onWaited(key, ms)
  expect([100, 101].map((ms) => contention.explained(error, ms).code)).toEqual(["contention", undefined])
  const coded = new KvError({ reason: "deadline", code: "too-large", message: "late" })
  expect(contention.named(coded)).toBe(coded)
})

test("a nested transaction marks the outer run, and releases its rerun lock only for a key of that lock", () => {
  let releases = 0
  const rerunLock = { hasLockAt: (asked) => asked === key, release: () => releases++ }
  const outer = { nesting: new Nesting(undefined), isOpen: true, hasInner: false, rerunLock }
  const inner = new Nesting({ nesting: new Nesting(outer), isOpen: true })
  expect([outer.hasInner, inner.isInner, inner.isWithin(outer)]).toEqual([true, true, true])
  for (const asked of [Uint8Array.of(98), key]) inner.releaseRerunLocksAt(asked)
  expect(releases).toBe(1)
  inner.end()
  expect([inner.isInner, inner.isWithin(outer)]).toEqual([false, false])
})

test("the second conflict with a nested write is an error", () => {
  const nesting = new Nesting(undefined)
  const run = { innerKeys: new Map([["a", key]]), canConflict: () => true }
  expect(nesting.checkRerun({ ...run, canConflict: () => false })).toBeUndefined()
  expect(nesting.checkRerun(run)).toBeUndefined()
  expect(nesting.checkRerun(run)?.message).toContain("Two runs")
})

test("a key stays claimed, and shared, until its last rerun leaves", () => {
  const queue = new RerunQueue()
  const [first, second] = [queue.enter([key]), queue.enter([key])]
  queue.setShared(key, true)
  const make = () => new KvError({ reason: "conflict", message: "claimed" })
  expect(queue.conflictAt(key, make)).toBe(queue.conflictAt(key, make))
  expect(second.isWaiting).toBe(true)
  queue.leave(first, [key])
  expect([second.isWaiting, queue.claimedOf([{ key }]), queue.isShared(key)]).toEqual([false, key, true])
  queue.leave(second, [key])
  expect([queue.claimedOf([{ key }]), queue.isShared(key)]).toEqual([undefined, false])
})
