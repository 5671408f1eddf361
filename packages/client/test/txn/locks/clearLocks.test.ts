import { describe, expect, test } from "bun:test"
import { kvrpcpb } from "@reefkv/wire"
import { Deferred, Effect } from "effect"
import {
  bytes,
  denied,
  keyError,
  lockAt,
  numbered,
  otherTs,
  pessimistic,
  scriptedStores,
  text
} from "../scriptedStores.ts"

const [writer, reader, deadlineMs] = [undefined, 50n, 10_000]
const gone = { ignored: [], committed: [], held: undefined, hasWaited: false }

test("each transaction is asked about once, and the first lock of a running one is returned", () => {
  const { answers, clearLocks, run, sent } = scriptedStores()
  const pushed = { lockTtl: 1, action: kvrpcpb.Action.MinCommitTSPushed }
  answers.checkTxnStatus = ({ lockTs }) => [{ commitVersion: 9n }, pushed][Number(lockTs) - 1] ?? { lockTtl: 1 }
  const locks = [1n, 2n, 3n, 4n, 1n].map((lockVersion, i) => lockAt(`a${i}`, { lockVersion }))
  expect(run(clearLocks(locks, reader, deadlineMs))).toEqual({
    ignored: [2n],
    committed: [],
    held: locks[2],
    hasWaited: false
  })
  expect(sent("checkTxnStatus")).toHaveLength(4)
  expect(sent("resolveLock")).toMatchObject([{ keys: ["a0", "a4"], commitVersion: 9n }])
})

test("a prewritten lock names the primary key, because that of a pessimistic lock may be outdated", () => {
  const { clearLocks, run, takeLog } = scriptedStores()
  run(clearLocks([lockAt("a", { ...pessimistic, primaryLock: Uint8Array.of(1) }), lockAt("b")], writer, deadlineMs))
  expect(takeLog()).toEqual(["checkTxnStatus p", "pessimisticRollback a", "resolveLock b"])
})

test("the end of one primary key removes no pessimistic lock that names another", () => {
  const { answers, clearLocks, run, sent } = scriptedStores()
  const locks = [lockAt("a", { ...pessimistic, primaryLock: bytes("q") }), lockAt("b", pessimistic)]
  answers.checkTxnStatus = ({ primaryKey }) => (text(primaryKey) === "q" ? {} : { lockTtl: 1 })
  expect(run(clearLocks(locks, writer, deadlineMs)).held).toBe(locks[1])
  expect(sent("pessimisticRollback")).toMatchObject([{ keys: ["a"] }])
})

test("a leftover pessimistic lock is removed", () => {
  const { answers, clearLocks, run, takeLog } = scriptedStores()
  answers.checkTxnStatus = () => ({ error: keyError({ primaryMismatch: {} }) })
  expect(run(clearLocks([lockAt("a", pessimistic)], writer, deadlineMs))).toEqual(gone)
  expect(takeLog()).toEqual(["checkTxnStatus p", "pessimisticRollback a"])
})

test.each([
  [reader, "committed"],
  [reader + 1n, "ignored"],
  [0n, "ignored"]
])("without the right to remove a lock with the commit version %p, a reader lists it as %s", (commitVersion, list) => {
  const { answers, clearLocks, failureOf, run } = scriptedStores()
  answers.checkTxnStatus = () => ({ commitVersion })
  answers.resolveLock = () => ({ error: denied })
  expect(run(clearLocks([lockAt("a")], reader, deadlineMs))).toEqual({ ...gone, [list]: [otherTs] })
  expect(failureOf(clearLocks([lockAt("a")], writer, deadlineMs)).reason).toBe("denied")
})

describe("the locks of a large transaction", () => {
  const locksOf = (count: number, fields = {}) => numbered(count).map((key) => lockAt(key, fields))
  /** A sweep has no keys. */
  const sizes = (requests) => requests.map(({ keys }) => keys.length)

  test.each([
    [64n, [1], []],
    [65n, [0], [otherTs]]
  ])("are swept from 65 keys on, and a reader does not wait for that (%p keys)", (txnSize, requests, ignored) => {
    const { clearLocks, run, sent } = scriptedStores()
    expect(run(clearLocks(locksOf(1, { txnSize }), reader, deadlineMs))).toEqual({ ...gone, ignored })
    expect(sizes(sent("resolveLock"))).toEqual(requests)
  })

  test("are counted over all calls if they do not record its size", () => {
    const { clearLocks, run, sent } = scriptedStores()
    for (const count of [60, 4, 1]) run(clearLocks(locksOf(count, pessimistic), reader, deadlineMs))
    expect(sizes(sent("pessimisticRollback"))).toEqual([60, 4, 0])
  })

  test("are swept as prewritten locks if both kinds are met", () => {
    const { clearLocks, run, takeLog } = scriptedStores()
    run(clearLocks([lockAt("a1", { txnSize: 65n }), lockAt("a2", pessimistic)], reader, deadlineMs))
    expect(takeLog()).toEqual(["checkTxnStatus p", "resolveLock"])
  })

  test.each([
    ["removes 512 of them by key", 512, {}, {}, [0, 512], 0],
    ["waits for the sweep of 513", 513, {}, { afterMs: 70 }, [0], 70],
    ["removes them by key if the sweep is refused", 513, {}, { error: denied }, [0, 512, 1], 0],
    ["waits for a sweep for half of its time", 513, {}, { afterMs: 9_000 }, [0, 512, 1], 5_000],
    ["does not rely on a sweep of pessimistic locks", 513, pessimistic, {}, [0, 512, 1], 0]
  ])("a writer %s", (_, count, kind, sweep, requests, endMs) => {
    const { answers, clearLocks, nowMs, run, sent } = scriptedStores()
    const name = kind === pessimistic ? "pessimisticRollback" : "resolveLock"
    answers[name] = ({ keys }) => (keys.length === 0 ? sweep : {})
    expect(run(clearLocks(locksOf(count, kind), writer, deadlineMs))).toEqual(gone)
    expect([sizes(sent(name)), nowMs()]).toEqual([requests, endMs])
  })

  test("are not swept while this client is removing them anyway", () => {
    const { clearLocks, fork, nowMs, parts, run, takeLog } = scriptedStores()
    const removed = Deferred.makeUnsafe<boolean>()
    parts.finishing.set(otherTs, removed)
    fork(Effect.delay(Deferred.succeed(removed, true), 70))
    run(clearLocks(locksOf(513), writer, deadlineMs))
    expect([takeLog(), nowMs()]).toEqual([["checkTxnStatus p"], 70])
  })
})
