/** The rules for taking, ending and meeting a lock, each on both sides of its bound. The transaction starts at 50. */
import { describe, expect, test } from "bun:test"
import { composeTimestamp, kvrpcpb, RERUN_SOURCE, TIMESTAMP_MAX } from "@reefkv/wire"
import { commitKey } from "../../src/mvcc/commit.ts"
import type { MvccTxn } from "../../src/mvcc/MvccTxn.ts"
import { lockPessimistically } from "../../src/mvcc/pessimisticLock.ts"
import { blocksRead, readOf } from "../../src/mvcc/read.ts"
import { rollbackIfLocked, rollbackKey } from "../../src/mvcc/rollback.ts"
import { sharersMax } from "../../src/mvcc/SharedLocks.ts"
import { checkSecondaryLocks, checkTxnStatus } from "../../src/mvcc/txnStatus.ts"
import { rollbackRecord } from "../../src/mvcc/WriteRecord.ts"
import { keyNamed, lockWith, type MvccRegion, region } from "../support/MvccRegion.ts"
import { bytes, text } from "../support/world.ts"

const { Op } = kvrpcpb
const a = keyNamed("a")
const rollback = { type: "rollback" } as const
const own = { startTs: 50n }
const pessimistic = { type: "pessimistic", forUpdateTs: 60n } as const
const pushedSecondary = { primary: bytes("p"), forUpdateTs: 52n, minCommitTs: 55n }
const committed = "transaction 50 has committed at 55"

type Act = (txn: MvccTxn, on: MvccRegion) => string | void
/** Each case compares the action's result or error, followed by its writes. */
const check = (cases: ReadonlyArray<readonly [name: string, on: MvccRegion, act: Act, expected: string]>): void => {
  for (const [name, on, act, expected] of cases) {
    test(name, () => {
      const { result, writes } = on.run((txn) => act(txn, on))
      expect([result ?? [], writes].flat().join(", ")).toBe(expected)
    })
  }
}

const locking =
  (part: Partial<kvrpcpb.PessimisticLockRequest> = {}, mutation: Partial<kvrpcpb.Mutation> = {}): Act =>
  (txn, on) => {
    const request = kvrpcpb.PessimisticLockRequest.create({ primaryLock: a.user, forUpdateTs: 60n, ...part })
    const one = kvrpcpb.Mutation.create({ op: Op.PessimisticLock, key: a.user, ...mutation })
    const { conflictTs, exists, value } = lockPessimistically(txn, request, one, on.memory)
    return `${value ? text(value) : exists}${conflictTs === 0n ? "" : ` at ${conflictTs}`}`
  }
const force = { wakeUpMode: kvrpcpb.PessimisticLockWakeUpMode.WakeUpModeForceLock }
const rerun = { context: kvrpcpb.Context.create({ requestSource: RERUN_SOURCE }) }
const [values, existence] = [{ returnValues: true }, { checkExistence: true }]
const ifExists = { ...values, lockOnlyIfExists: true }
const insert = { assertion: kvrpcpb.Assertion.NotExist }
const shared = { op: Op.SharedPessimisticLock }
const old = () => region().version(40n)
const held = () => old().lock(pessimistic)
const forced = () =>
  region()
    .version(70n)
    .lock({ ...pessimistic, forUpdateTs: 70n })

const ended = "transaction 50 has already committed"
const remembering = (on: MvccRegion) => {
  on.memory.onCommitted(50n)
  return on
}

describe("pessimistic locks", () => {
  check([
    [
      "an unknown mutation",
      old(),
      locking({}, { op: Op.Del }),
      "a pessimistic lock request does not support mutations of type 1"
    ],
    ["lockOnlyIfExists alone", old(), locking({ lockOnlyIfExists: true }), "lock_only_if_exists needs return_values"],
    ["a prewritten key", region().lock(), locking(), "transaction 50 has already prewritten this key"],
    ["a foreign lock", region().lock({ startTs: 9n }), locking(), "locked"],
    ["nothing is read unasked", old(), locking(), "false, lock a"],
    ["existence", old(), locking(existence), "true, lock a"],
    ["the value", old(), locking(values), "old, lock a"],
    ["a commit at forUpdateTs", region().version(60n), locking(), "false, lock a"],
    ["a commit after forUpdateTs", region().version(61n), locking(), "conflict"],
    ["a forced lock", region().version(61n), locking(force), "old at 61, lock a"],
    ["an insert of an existing key", old(), locking({}, insert), "alreadyExist"],
    ["an insert of a new key", region(), locking({}, insert), "false, lock a"],
    ["a forced insert", region().version(61n), locking(force, insert), "conflict"],
    ["lockOnlyIfExists of an existing key", old(), locking(ifExists), "old, lock a"],
    ["lockOnlyIfExists of a missing key", region(), locking(ifExists), "false"],
    [
      "lockOnlyIfExists after a delete",
      region().version(61n, { type: "delete" }),
      locking({ ...ifExists, ...force }),
      "conflict"
    ],
    ["the own rollback", region().version(50n, rollback), locking(), "transaction 50 was rolled back"],
    [
      "an overlapped rollback",
      region().version(50n, { hasOverlappedRollback: true }),
      locking(),
      "transaction 50 was rolled back"
    ],
    ["a forced lock after the own commit", region().version(65n, own), locking(force), ended],
    ["the same after a newer commit", remembering(region().version(65n, own).version(70n)), locking(force), ended],
    ["a commit of another key does not count", remembering(region().version(70n)), locking(force), "old at 70, lock a"],
    ["an older rollback", region().version(49n, rollback).version(55n), locking(), "false, lock a"],
    ["a foreign rollback", region().version(61n, rollback), locking(), "conflict"],
    ["a rerun skips a foreign rollback", region().version(60n).version(61n, rollback), locking(rerun), "false, lock a"],
    ["a rerun finds a commit below it", region().version(61n).version(62n, rollback), locking(rerun), "conflict"],
    [
      "a rerun does not skip its own",
      region().version(50n, rollback),
      locking({ ...rerun, forUpdateTs: 49n }),
      "conflict"
    ],
    ["a duplicate", held(), locking(), "false"],
    ["a duplicate with existence", held(), locking(existence), "true"],
    ["a duplicate with the value", held(), locking(values), "old"],
    ["a forced duplicate without a conflict", held(), locking(force), "false"],
    ["a forced duplicate repeats its conflict", forced(), locking(force), "old at 70"],
    ["an older request", forced(), locking(), "false"],
    ["an older request does not get an outdated value", forced(), locking(values), "conflict"],
    ["an older request does not get an outdated existence", forced(), locking(existence), "conflict"],
    ["an older request gets an unchanged value", held(), locking({ ...values, forUpdateTs: 59n }), "old"],
    ["a later statement", held(), locking({ forUpdateTs: 61n }), "false, lock a"],
    ["an insert of a held key", region().version(60n).lock(pessimistic), locking({}, insert), "alreadyExist"],
    ["an insert of a held new key", region().lock(pessimistic), locking({}, insert), "false"],
    ["a forced insert of a held key", forced(), locking(force, insert), "conflict"],
    ["a second sharer", region().share(9n), locking({}, shared), "false, lock a"],
    ["an exclusive lock of a shared key", region().share(9n), locking(), "locked"],
    ["an upgrade", region().share(50n), locking(), "a shared lock cannot become an exclusive one"]
  ])

  test("a request that learns of existence counts as a read", () => {
    const readsOf = (act: Act) => {
      const on = region()
      on.run((txn) => act(txn, on))
      return on.memory.maxTs
    }
    expect([locking(), locking(values), locking(existence), locking({}, insert)].map(readsOf)).toEqual([
      0n,
      60n,
      60n,
      60n
    ])
  })

  test("a later statement changes only its own share, and a full key accepts no further sharer", () => {
    const locks = Array.from({ length: sharersMax - 1 }, (_, i) =>
      lockWith({ ...pessimistic, startTs: BigInt(100 + i) })
    )
    const on = region()
    on.run((txn) => txn.closeShared(a, { type: "shared", locks, isClosed: false }))
    expect(on.run((txn) => locking({}, shared)(txn, on)).result).toBe("locked")

    const open = region()
    for (const { startTs } of locks) open.share(startTs)
    for (const forUpdateTs of [60n, 61n]) open.run((txn) => locking({ forUpdateTs }, shared)(txn, open))
    expect(open.run((txn) => txn.lock(a)?.forUpdateTs).result).toBe(61n)
    expect(open.reader.storedLock(a)).toHaveProperty("locks.length", sharersMax)
    expect(open.run((txn) => locking({}, shared)(txn, open), 51n).result).toBe("locked")
  })
})

const commit =
  (commitTs: bigint): Act =>
  (txn) =>
    commitKey(txn, a, commitTs)
const long = { shortValue: undefined }

describe("commit", () =>
  check([
    ["at minCommitTs", region().lock({ minCommitTs: 55n }), commit(55n), "put a@55, -lock a"],
    ["below minCommitTs", region().lock({ minCommitTs: 55n }), commit(54n), "commitTsExpired"],
    ["a pushed secondary key", region().lock(pushedSecondary), commit(54n), "put a@54, -lock a"],
    ["a pushed primary key", region().lock({ ...pushedSecondary, primary: a.user }), commit(54n), "commitTsExpired"],
    ["an async secondary key", region().lock({ ...pushedSecondary, secondaries: [] }), commit(54n), "commitTsExpired"],
    ["a secondary key below its forUpdateTs", region().lock(pushedSecondary), commit(51n), "commitTsExpired"],
    ["a secondary key at its forUpdateTs", region().lock(pushedSecondary), commit(52n), "put a@52, -lock a"],
    ["a pushed key that is only locked", region().lock({ ...pushedSecondary, type: "lock" }), commit(52n), "-lock a"],
    ["a primary key at its forUpdateTs", region().lock({ forUpdateTs: 52n }), commit(52n), "commitTsExpired"],
    [
      "an async key at its forUpdateTs",
      region().lock({ forUpdateTs: 52n, secondaries: [] }),
      commit(52n),
      "put a@52, -lock a"
    ],
    ["a primary key above its forUpdateTs", region().lock({ forUpdateTs: 52n }), commit(53n), "put a@53, -lock a"],
    [
      "an optimistic secondary key",
      region().lock({ ...pushedSecondary, forUpdateTs: 0n }),
      commit(54n),
      "commitTsExpired"
    ],
    ["a foreign lock", region().lock({ startTs: 9n }), commit(55n), "txnLockNotFound"],
    ["a duplicate", region().version(55n, own), commit(55n), ""],
    [
      "a lock from after the commit is removed, and the committed value stays",
      region()
        .version(55n, own)
        .lock({ ...long, minCommitTs: 70n }),
      commit(55n),
      "-lock a"
    ],
    ["a pessimistic lock", region().lock(pessimistic), commit(55n), "-lock a"],
    ["onto a rollback", region().lock({ rollbacks: [55n] }), commit(55n), "put+rollback a@55, -lock a"],
    [
      "a long value at the start",
      region().lock(long),
      commit(50n),
      "transaction 50 cannot have committed at 50, before its start"
    ],
    ["a long value after the start", region().lock(long), commit(51n), "put a@51, -lock a"],
    ["a short value at the start", region().lock(), commit(50n), "put a@50, -lock a"]
  ]))

const rollBack =
  (isProtected: boolean, currentTs = 0n): Act =>
  (txn) =>
    rollbackKey(txn, a, { isProtected, currentTs })
const ifLocked: Act = (txn) => rollbackIfLocked(txn, a)
const secondary = { primary: bytes("p") }
const earlier = () => region().version(40n, rollback)
const asyncLock = (minCommitTs: bigint) => ({ startTs: 9n, secondaries: [], minCommitTs })
const [lastAlive, expired] = [composeTimestamp(100, 0), composeTimestamp(101, 0)]

describe("rollback", () =>
  check([
    ["a primary key is protected", region().lock(), rollBack(false), "protected a@50, -lock a"],
    [
      "a flushed key is protected",
      region().lock({ ...secondary, generation: 1 }),
      rollBack(false),
      "protected a@50, -lock a"
    ],
    [
      "a long value is deleted",
      region().lock({ ...secondary, ...long }),
      rollBack(false),
      "-value a@50, rollback a@50, -lock a"
    ],
    [
      "an older rollback is replaced",
      earlier().lock(secondary),
      rollBack(false),
      "rollback a@50, -write a@40, -lock a"
    ],
    ["a protected rollback replaces none", earlier().lock(), rollBack(true), "protected a@50, -lock a"],
    ["without a lock", earlier(), rollBack(false), "-write a@40, rollback a@50"],
    [
      "an older protected rollback stays",
      region().version(40n, rollbackRecord(40n, true)),
      rollBack(false),
      "rollback a@50"
    ],
    ["a duplicate", region().version(50n, rollback), rollBack(true), ""],
    ["a lock after the rollback", region().version(50n, rollback).lock(), rollBack(true), "-lock a"],
    ["after the commit", region().version(55n, own), rollBack(false), committed],
    ["a lock after the commit", region().version(55n, own).lock(), rollBack(false), committed],
    ["onto a commit", region().version(50n), rollBack(false), ""],
    ["protected, onto a commit", region().version(50n).lock(asyncLock(1n)), rollBack(true), "put+rollback a@50"],
    [
      "an async lock that may commit at the start",
      region().lock(asyncLock(50n)),
      rollBack(true),
      "lock a, protected a@50"
    ],
    ["an async lock that commits later", region().lock(asyncLock(51n)), rollBack(true), "protected a@50"],
    ["a two-phase lock", region().lock({ startTs: 9n }), rollBack(true), "protected a@50"],
    ["at the end of the TTL", region().lock(), rollBack(true, lastAlive), "locked"],
    ["after the TTL", region().lock(), rollBack(true, expired), "protected a@50, -lock a"],
    ["if locked: locked", region().lock(secondary), ifLocked, "rollback a@50, -lock a"],
    ["if locked: unlocked", region(), ifLocked, ""],
    ["if locked: committed", region().version(55n, own), ifLocked, committed]
  ]))

const status =
  (part: Partial<kvrpcpb.CheckTxnStatusRequest>, far?: bigint, mayPush?: boolean): Act =>
  (txn) => {
    const request = kvrpcpb.CheckTxnStatusRequest.create({ primaryKey: a.user, ...part })
    const found = checkTxnStatus(txn, request, (ts) => ts === far, mayPush)
    return found.type === "locked" ? `${found.isPushed ? "pushed" : "blocks"} ${found.lock.minCommitTs}` : found.type
  }
const pushable = () => region().lock({ minCommitTs: 55n })
const [orRollBack, resolving] = [{ rollbackIfNotExist: true }, { resolvingPessimisticLock: true }]
const [verify, late] = [{ verifyIsPrimary: true }, { currentTs: expired }]
const conflicted = { ...pessimistic, hasConflict: true }

describe("the status of a transaction", () =>
  check([
    ["unknown", region(), status({}), "txnNotFound"],
    [
      "unknown behind a foreign lock",
      region().lock({ startTs: 9n }),
      status(orRollBack),
      "rolledBackNow, protected a@50"
    ],
    ["unknown and pessimistic", region(), status({ ...orRollBack, ...resolving }), "ignored"],
    [
      "at a secondary key",
      region().lock({ ...secondary, minCommitTs: 55n }),
      status({ callerStartTs: 60n }),
      "blocks 55"
    ],
    [
      "at an async secondary key that a pessimistic lock has named",
      region().lock({ ...secondary, secondaries: [] }),
      status({ ...resolving, ...late }),
      "ignored"
    ],
    ["a reader below the minimum", pushable(), status({ callerStartTs: 54n }), "pushed 55"],
    ["a reader at the minimum", pushable(), status({ callerStartTs: 55n }), "pushed 56, lock a"],
    ["a later current timestamp", pushable(), status({ callerStartTs: 55n, currentTs: 70n }), "pushed 70, lock a"],
    [
      "a current timestamp equal to the reader's",
      pushable(),
      status({ callerStartTs: 55n, currentTs: 55n }),
      "pushed 56, lock a"
    ],
    ["a far current timestamp", pushable(), status({ callerStartTs: 55n, currentTs: 70n }, 70n), "pushed 56, lock a"],
    ["a far reader", pushable(), status({ callerStartTs: 55n }, 55n), "blocks 55"],
    ["a starved commit", pushable(), status({ callerStartTs: 55n }, undefined, false), "blocks 55"],
    ["a reader of the newest version", pushable(), status({ callerStartTs: TIMESTAMP_MAX }), "pushed 55"],
    ["a writer", pushable(), status({}), "blocks 55"],
    ["a lock without a minimum", region().lock(), status({ callerStartTs: 55n }), "blocks 0"],
    ["expired", earlier().lock(), status({ ...late, ...resolving }), "expired, protected a@50, -write a@40, -lock a"],
    ["expired and pessimistic", region().lock(pessimistic), status(late), "expired, protected a@50, -lock a"],
    [
      "resolving a pessimistic lock",
      region().lock(pessimistic),
      status({ ...late, ...resolving }),
      "pessimisticLockExpired, -lock a"
    ],
    ["an async lock does not expire", region().lock({ secondaries: [] }), status(late), "blocks 0"],
    [
      "unless forced",
      region().lock({ secondaries: [] }),
      status({ ...late, forceSyncCommit: true }),
      "expired, protected a@50, -lock a"
    ],
    ["a verified primary key", region().lock(), status(verify), "blocks 0"],
    ["not the primary key", region().lock(secondary), status(verify), "primaryMismatch"],
    [
      "not the pessimistic primary key",
      region().lock({ ...secondary, ...pessimistic }),
      status({ ...verify, ...resolving }),
      "primaryMismatch"
    ],
    [
      "a leftover lock",
      region().lock({ ...secondary, ...pessimistic }),
      status({ ...verify, ...orRollBack }),
      "rolledBackNow, protected a@50, -lock a"
    ],
    ["a forced lock", region().lock(conflicted), status({}), "blocks 0"],
    ["a forced lock after the commit", region().version(55n, own).lock(conflicted), status({}), "committed, -lock a"],
    [
      "a forced lock after the rollback",
      region().version(50n, rollback).lock(conflicted),
      status({}),
      "rolledBack, -lock a"
    ],
    ["an expired prewrite after the commit", region().version(55n, own).lock(long), status(late), "committed, -lock a"],
    [
      "an expired async prewrite after the commit",
      region().version(55n, own).lock({ secondaries: [] }),
      status(late),
      "committed, -lock a"
    ],
    ["a plain lock after the commit", region().version(55n, own).lock(pessimistic), status({}), "blocks 0"]
  ]))

const secondaries: Act = (txn) => {
  const { commitTs, locks } = checkSecondaryLocks(txn, [a.user])
  return `${locks.length} locks, ${commitTs}`
}

describe("the secondary keys of an async commit", () =>
  check([
    ["locked", region().lock(), secondaries, "1 locks, 0"],
    ["committed", region().version(55n, own), secondaries, "0 locks, 55"],
    ["rolled back", region().version(50n, rollback), secondaries, "0 locks, 0"],
    ["unknown", earlier(), secondaries, "0 locks, 0, protected a@50, -write a@40"],
    ["not prewritten", region().lock(pessimistic), secondaries, "0 locks, 0, -lock a, protected a@50"],
    ["a foreign async lock", region().lock(asyncLock(50n)), secondaries, "0 locks, 0, lock a, protected a@50"]
  ]))

const newest = TIMESTAMP_MAX
test.each([
  ["at the start", {}, 50n, {}, true],
  ["before the start", {}, 49n, {}, false],
  ["at the minimum", { minCommitTs: 55n }, 55n, {}, true],
  ["before the minimum", { minCommitTs: 55n }, 54n, {}, false],
  ["a lock that changes nothing", { type: "lock" }, 55n, {}, false],
  ["a pessimistic lock", pessimistic, 55n, {}, false],
  ["a resolved lock", {}, 55n, { resolvedLocks: [50n] }, false],
  ["RCCheckTS before the start", {}, 49n, { isolationLevel: kvrpcpb.IsolationLevel.RCCheckTS }, true],
  ["the newest version of a primary key", {}, newest, {}, false],
  ["the newest version of a secondary key", secondary, newest, {}, true],
  ["the newest version under async commit", { secondaries: [] }, newest, {}, true],
  ["the newest version on a replica", {}, newest, { replicaRead: true }, true],
  ["the newest version in a stale read", {}, newest, { staleRead: true }, true]
])("whether a lock blocks a read: %s", (_, lock, ts, context, blocks) => {
  expect(blocksRead(readOf(kvrpcpb.Context.create(context), ts), a, lockWith(lock))).toBe(blocks)
})
