import { expect, test } from "bun:test"
import { getUint64, TIMESTAMP_MAX } from "@reefkv/wire"
import { LockWait } from "../../../src/txn/locks/LockWait.ts"
import { RerunStoreLocks } from "../../../src/txn/retries/RerunStoreLocks.ts"
import {
  bytes,
  denied,
  grantedAt,
  inTurn,
  keysOf,
  refusedWith,
  scriptedStores,
  text,
  unreachable
} from "../scriptedStores.ts"

const lockTs = 5n

const setUp = () => {
  const stores = scriptedStores()
  stores.advance(1_000)
  const call = stores.newCall()
  const wait = new LockWait(stores.parts, stores.clearLocks, call)
  const locks = new RerunStoreLocks(stores.parts, call, lockTs, 900)
  return {
    ...stores,
    locks,
    ask: (key: string, forUpdateTs = lockTs) => locks.ask(wait, bytes(key), forUpdateTs, false),
    share: (...written: Array<string>) => locks.sharePrimary(wait, written.map(bytes)),
    held: () => [...locks.held.values()].map(({ exists, forUpdateTs, key }) => [text(key), forUpdateTs, exists])
  }
}

test("a lock records whether its key exists, and a newer version marks the key as written by other clients", () => {
  const { answers, ask, held, parts, run } = setUp()
  parts.reruns.enter(keysOf("abc"))
  answers.pessimisticLock = inTurn(grantedAt(0n), grantedAt(7n, "1"), refusedWith(denied))
  expect([..."abc"].map((key) => run(ask(key)))).toEqual([undefined, undefined, denied])
  expect(held()).toEqual([
    ["a", lockTs, false],
    ["b", 7n, true]
  ])
  expect(keysOf("abc").map((key) => parts.reruns.isShared(key))).toEqual([false, true, false])
})

test("each lock is its own primary key, whose heartbeats extend the TTL", () => {
  const { advance, ask, locks, run, sent } = setUp()
  for (const key of "ab") run(ask(key))
  locks.held.set("adopted", { key: bytes("c"), forUpdateTs: lockTs, exists: true })
  advance(300)
  expect(sent("pessimisticLock")).toMatchObject(keysOf("ab").map((primaryLock) => ({ primaryLock, waitTimeout: 200n })))
  expect(sent("txnHeartBeat")).toMatchObject([..."ab"].map((key) => ({ keys: [key], adviseLockTtl: 1_200 })))
})

test("the release ends the timer of the heartbeats", () => {
  const { ask, locks, parts, run } = setUp()
  const [fibers, { fork }] = [[], parts.routing]
  parts.routing.fork = (effect) => fibers[fibers.push(fork(effect)) - 1]
  run(ask("a"))
  locks.release()
  expect(fibers.map((fiber) => fiber.pollUnsafe() !== undefined)).toEqual([true])
})

test.each([
  [["ccc", "a", "bb"], "a"],
  [["x".repeat(300)], "x".repeat(256)]
])("the shared primary key is the start of the shortest written key, and the timestamp (%#)", (written, prefix) => {
  const { run, sent, share } = setUp()
  expect(run(share(...written))).toBe(true)
  const [{ primaryLock }] = sent("pessimisticLock")
  expect([text(primaryLock.subarray(0, -8)), getUint64(primaryLock, prefix.length + 1)]).toEqual([
    `${prefix}\0`,
    lockTs
  ])
})

test("only the shared primary key gets heartbeats, and it is removed once, at the release", () => {
  const { advance, ask, locks, run, sent, share } = setUp()
  run(share("p"))
  const [{ keys, primaryLock }] = sent("pessimisticLock")
  advance(300)
  run(ask("a"))
  advance(300)
  expect([sent("pessimisticLock")[1], ...sent("txnHeartBeat")]).toMatchObject(Array(3).fill({ primaryLock }))
  for (const _ of [1, 2]) locks.release()
  expect(sent("pessimisticRollback").map((request) => request.keys)).toEqual([["a"], keys])
})

test("a batch locks the keys of the first region without waiting, and none if it is refused", () => {
  const { answers, held, locks, run, sent } = setUp()
  answers.pessimisticLock = inTurn(refusedWith(denied), { notFounds: [true, false] })
  const batch = () => run(locks.askForBatch(["a1", "a2", "b"].map(bytes), 7n))
  expect([batch(), held(), batch()]).toEqual([{ count: 2, error: denied }, [], { count: 2, error: undefined }])
  expect(held()).toEqual([
    ["a1", 7n, false],
    ["a2", 7n, true]
  ])
  expect(sent("pessimisticLock")[0]).toMatchObject({ waitTimeout: -1n, returnValues: false })
})

const requests = {
  "one key": ({ ask }) => ask("a"),
  "a batch": ({ locks }) => locks.askForBatch(keysOf("a"), lockTs)
}

test.each(Object.keys(requests))("%s without an answer is unlocked, because it may have been locked", (kind) => {
  const stores = setUp()
  stores.answers.pessimisticLock = () => unreachable
  expect(stores.failureOf(requests[kind](stores))).toBe(unreachable)
  expect(stores.sent("pessimisticRollback")).toMatchObject([{ keys: ["a"], forUpdateTs: TIMESTAMP_MAX }])
})

test.each(Object.keys(requests))("%s that is granted after the release is unlocked", (kind) => {
  const stores = setUp()
  stores.fork(requests[kind](stores)).interruptUnsafe()
  stores.locks.release()
  stores.advance(1_000)
  expect(stores.takeLog()).toEqual(["pessimisticLock a", "pessimisticRollback a"])
})

test("each lock is removed once, with its own timestamp, so that a later lock of the function stays", () => {
  const { ask, held, locks, run, sent } = setUp()
  for (const [i, key] of [..."abc"].entries()) run(ask(key, BigInt(6 + i)))
  locks.unlock(keysOf("bx"))
  expect(held().map(([key]) => key)).toEqual(["a", "c"])
  for (const _ of [1, 2]) locks.unlock()
  expect(sent("pessimisticRollback").map(({ forUpdateTs, keys }) => `${keys}${forUpdateTs}`)).toEqual([
    "b7",
    "a6",
    "c8"
  ])
})
