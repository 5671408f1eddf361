import { describe, expect, test } from "bun:test"
import { kvrpcpb, TIMESTAMP_MAX } from "@reefkv/wire"
import { isExpired, setBounded, TxnStatuses } from "../../../src/txn/locks/TxnStatuses.ts"
import {
  denied,
  inTurn,
  keyError,
  keysOf,
  lockAt,
  otherTs,
  pessimistic,
  scriptedStores,
  tsAt
} from "../scriptedStores.ts"

const setUp = () => {
  const stores = scriptedStores()
  const statuses = new TxnStatuses(stores.parts)
  const ask = (lock = lockAt("a"), asker = {}) =>
    statuses.of(lock, { readerTs: undefined, deadlineMs: 60_000, isForced: false, ...asker })
  return { ...stores, ask, statusOf: (...asked) => stores.run(ask(...asked)) }
}
const [running, rolledBack] = [{ type: "Running" }, { type: "RolledBack" }]
const committedAt = (commitTs: bigint) => ({ type: "Committed", commitTs })
const notFound = { error: keyError({ txnNotFound: {} }) }

test.each([
  ["Running", { lockTtl: 3_000 }, running],
  ["Running, even if the client's timestamp says that it has expired", { lockTtl: 1 }, running],
  ["Pushed", { lockTtl: 3_000, action: kvrpcpb.Action.MinCommitTSPushed }, { type: "Pushed" }],
  ["Committed", { commitVersion: 9n }, committedAt(9n)],
  ["RolledBack", {}, rolledBack]
])("the primary key reports a transaction as %s", (_, reply, status) => {
  const { answers, statusOf, takeLog } = setUp()
  answers.checkTxnStatus = () => reply
  expect([statusOf(), takeLog()]).toEqual([status, ["checkTxnStatus p"]])
})

test.each([
  ["the end that a prewritten lock has led to is remembered", {}, {}, 1],
  ["the end that a pessimistic lock has led to is not remembered", pessimistic, {}, 2],
  ["a running transaction is asked about again", {}, { lockTtl: 3_000 }, 2]
])("%s", (_, kind, reply, requests) => {
  const { answers, sent, statusOf } = setUp()
  answers.checkTxnStatus = () => reply
  expect(statusOf(lockAt("a", kind))).toEqual(statusOf(lockAt("b", kind)))
  expect(sent("checkTxnStatus")).toHaveLength(requests)
  expect(sent("checkTxnStatus")[0].resolvingPessimisticLock).toBe(kind === pessimistic)
})

test("only the newest 2,048 transactions are remembered", () => {
  const ends = new Map<bigint, number>()
  for (let ts = 0n; ts < 2_050n; ts++) setBounded(ends, ts, 0)
  expect([ends.size, ends.has(1n), ends.has(2n)]).toEqual([2_048, false, true])
})

test("a lock expires only after the last millisecond of its TTL", () => {
  expect([10, 11].map((ms) => isExpired(tsAt(0), 10, tsAt(ms, 5)))).toEqual([false, true])
})

test("a reader pushes the commit to its own timestamp, but not into the future", () => {
  const { answers, sent, statusOf } = setUp()
  answers.checkTxnStatus = () => ({ lockTtl: 3_000 })
  for (const readerTs of [tsAt(-5), tsAt(9_000), TIMESTAMP_MAX]) statusOf(lockAt("a"), { readerTs })
  const [past, future, newest] = sent("checkTxnStatus")
  expect([past, future, newest].map((one) => one.callerStartTs)).toEqual([tsAt(-5), future.currentTs, TIMESTAMP_MAX])
})

test("a forced question ends a transaction that has not expired", () => {
  const { sent, statusOf } = setUp()
  statusOf(lockAt("a"), { isForced: true })
  expect(sent("checkTxnStatus")).toMatchObject([{ currentTs: TIMESTAMP_MAX, rollbackIfNotExist: true }])
})

test("an outdated primary key makes a pessimistic lock a leftover, and is an error for a prewritten lock", () => {
  const { answers, ask, failureOf, statusOf } = setUp()
  answers.checkTxnStatus = () => ({ error: keyError({ primaryMismatch: {} }) })
  expect(statusOf(lockAt("a", pessimistic))).toEqual({ type: "Leftover" })
  expect(failureOf(ask()).reason).toBe("refused")
  answers.checkTxnStatus = () => ({ error: denied })
  expect(failureOf(ask(lockAt("a", pessimistic))).reason).toBe("denied")
})

describe("a primary key without a record", () => {
  test.each([
    [3_000, false],
    [999, true]
  ])("is rolled back only if the lock has expired (TTL %d)", (lockTtl, rollbackIfNotExist) => {
    const { answers, sent, statusOf, takeLog } = setUp()
    answers.checkTxnStatus = () => notFound
    expect(statusOf(lockAt("a", { lockTtl }))).toEqual(running)
    expect(sent("checkTxnStatus")).toMatchObject([{ rollbackIfNotExist }])
    expect(takeLog()).toHaveLength(1)
  })

  const since = (ms: number) => ({ ...pessimistic, lockForUpdateTs: tsAt(ms) })
  test.each([
    ["its stored TTL has passed", {}, { locks: [lockAt("a", { lockTtl: 999 })] }, rolledBack],
    ["its stored TTL has not passed", {}, { locks: [lockAt("a")] }, running],
    ["the key has an expired lock of another transaction", {}, { locks: [lockAt("a", { lockVersion: 1n })] }, running],
    ["the scan is blocked", since(-10_001), { error: keyError({ locked: lockAt("a") }) }, running],
    ["scans omit it, and the longest TTL has passed", since(-10_001), {}, rolledBack],
    ["scans omit it, and the longest TTL has not passed", since(-10_000), {}, running]
  ])("is judged by a scan if the lock was reported without a TTL: %s", (_, kind, scanned, status) => {
    const { answers, statusOf } = setUp()
    answers.checkTxnStatus = ({ rollbackIfNotExist }) => (rollbackIfNotExist ? {} : notFound)
    answers.scanLock = () => scanned
    expect(statusOf(lockAt("a", { lockTtl: 0, ...kind }))).toEqual(status)
  })

  test("fails the call if that scan is refused", () => {
    const { answers, ask, failureOf } = setUp()
    answers.checkTxnStatus = () => notFound
    answers.scanLock = () => ({ error: denied })
    expect(failureOf(ask(lockAt("a", { lockTtl: 0 }))).reason).toBe("denied")
  })
})

describe("an async commit", () => {
  const lockInfo = lockAt("p", { useAsyncCommit: true, minCommitTs: 20n, secondaries: keysOf("ab") })
  const expired = { lockTtl: 999, lockInfo }
  const secondary = (minCommitTs: bigint, useAsyncCommit = true) => ({
    locks: [lockAt("a", { minCommitTs, useAsyncCommit })]
  })

  test.each([
    ["is left alone until it expires", { lockTtl: 1_000, lockInfo }, running],
    ["has ended if its primary key says so", { commitVersion: 9n, lockInfo }, committedAt(9n)]
  ])("%s", (_, reply, status) => {
    const { answers, statusOf, takeLog } = setUp()
    answers.checkTxnStatus = () => reply
    expect([statusOf(), takeLog()]).toEqual([status, ["checkTxnStatus p"]])
  })

  test.each([
    ["commits at the highest minimum of a secondary key", [secondary(30n), secondary(25n)], 30n],
    ["commits at the minimum of the primary key if that is the highest", [secondary(5n), secondary(6n)], 20n],
    ["commits at the timestamp of a committed key", [secondary(30n), { commitTs: 40n }], 40n],
    ["is rolled back if a key has no lock", [{}, secondary(30n)], 0n],
    ["is rolled back if a key has no lock, even after a fallback", [{}, secondary(30n, false)], 0n]
  ])("that has expired %s", (_, secondaries, commitVersion) => {
    const { answers, sent, statusOf } = setUp()
    answers.checkTxnStatus = () => expired
    answers.checkSecondaryLocks = inTurn(...secondaries)
    const end = commitVersion === 0n ? rolledBack : committedAt(commitVersion)
    expect([statusOf(), statusOf()]).toEqual([end, end])
    expect(sent("resolveLock")).toMatchObject([{ keys: ["p"], startVersion: otherTs, commitVersion }])
  })

  test("does not count as committed if its own client has rolled back the primary key first", () => {
    const { answers, ask, failureOf, statusOf } = setUp()
    answers.checkTxnStatus = inTurn(expired, {})
    answers.checkSecondaryLocks = () => secondary(30n)
    answers.resolveLock = () => ({ error: keyError({ txnLockNotFound: {} }) })
    expect([failureOf(ask()).reason, statusOf()]).toEqual(["refused", rolledBack])
  })

  test("is asked about again if this client may not end it at the primary key", () => {
    const { answers, statusOf } = setUp()
    answers.checkTxnStatus = inTurn(expired, {})
    answers.checkSecondaryLocks = () => secondary(30n)
    answers.resolveLock = () => ({ error: denied })
    expect([statusOf(), statusOf()]).toEqual([committedAt(30n), rolledBack])
  })

  test("is not decided if a secondary key cannot be checked", () => {
    const { answers, ask, failureOf, sent } = setUp()
    answers.checkTxnStatus = () => expired
    answers.checkSecondaryLocks = inTurn(secondary(30n), { error: denied })
    expect([failureOf(ask()).reason, sent("resolveLock")]).toEqual(["denied", []])
  })

  const fallenBack = (forced: object) => {
    const stores = setUp()
    stores.answers.checkTxnStatus = ({ forceSyncCommit }) => (forceSyncCommit ? forced : expired)
    stores.answers.checkSecondaryLocks = inTurn(secondary(30n), secondary(0n, false))
    return stores
  }

  test.each([
    ["is rolled back", {}, rolledBack],
    ["still has its lock", expired, running],
    ["may not be written by this client", { error: denied }, running]
  ])("that fell back to two phases is decided by its primary key, which %s", (_, forced, status) => {
    const { sent, statusOf } = fallenBack(forced)
    expect([statusOf(), sent("checkTxnStatus").length, sent("resolveLock")]).toEqual([status, 2, []])
  })

  test("that fell back to two phases fails the call on any other error of its primary key", () => {
    const { ask, failureOf } = fallenBack({ error: keyError({ abort: "broken" }) })
    expect(failureOf(ask()).message).toContain("broken")
  })
})
