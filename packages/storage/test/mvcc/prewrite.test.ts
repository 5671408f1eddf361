/** The rules of prewrite and flush, each on both sides of its bound. The transaction starts at 50, and writes key a. */
import { describe, expect, test } from "bun:test"
import { kvrpcpb, TIMESTAMP_MAX } from "@reefkv/wire"
import { flush, readFlushed } from "../../src/mvcc/flush.ts"
import { farDistance } from "../../src/mvcc/HighestTimestamp.ts"
import { MvccReader } from "../../src/mvcc/MvccReader.ts"
import { MvccTxn } from "../../src/mvcc/MvccTxn.ts"
import { type PrewriteOptions, prewrite } from "../../src/mvcc/prewrite.ts"
import { keyNamed, type MvccRegion, nameOfError, region } from "../support/MvccRegion.ts"
import { bytes } from "../support/world.ts"

const { Assertion, AssertionLevel, Op, PrewriteRequest_PessimisticAction: Action } = kvrpcpb
type Request = Partial<kvrpcpb.PrewriteRequest>

const mutation = (op: kvrpcpb.Op, part: Partial<kvrpcpb.Mutation> = {}) =>
  kvrpcpb.Mutation.create({ op, key: bytes("a"), value: bytes("new"), ...part })
const only = (op: kvrpcpb.Op, part?: Partial<kvrpcpb.Mutation>) => ({ mutations: [mutation(op, part)] })
const ofBytes = (length: number) => only(Op.Put, { value: new Uint8Array(length) })
const both = { mutations: [mutation(Op.Put), mutation(Op.Put, { key: bytes("b") })] }
const async = { useAsyncCommit: true }
const once = { tryOnePc: true }
const retry = { context: kvrpcpb.Context.create({ isRetryRequest: true }) }
const pessimistic = (action: kvrpcpb.PrewriteRequest_PessimisticAction) => ({
  forUpdateTs: 60n,
  pessimisticActions: [action]
})
const [locked, unlocked] = [pessimistic(Action.DO_PESSIMISTIC_CHECK), pessimistic(Action.SKIP_PESSIMISTIC_CHECK)]
const lazy = pessimistic(Action.DO_CONSTRAINT_CHECK)
const ownLock = { type: "pessimistic", forUpdateTs: 60n } as const
const lateLock = { ...ownLock, forUpdateTs: 61n, hasConflict: true }
const asserting = (assertion: kvrpcpb.Assertion, assertionLevel: kvrpcpb.AssertionLevel) => ({
  ...only(Op.Put, { assertion }),
  assertionLevel
})
const [exists, isAbsent] = [Assertion.Exist, Assertion.NotExist].map((one) => asserting(one, AssertionLevel.Fast))
const strict = asserting(Assertion.Exist, AssertionLevel.Strict)
const unchecked = { skipConstraintCheck: true }
const lost = "PessimisticLockNotFound: the lock of transaction 50 on a was lost"

const run = (on: MvccRegion, part: Request, options: Partial<PrewriteOptions> = {}) => {
  const defaults = { ...only(Op.Put), startVersion: 50n, primaryLock: bytes("a") }
  const request = kvrpcpb.PrewriteRequest.create({ ...defaults, ...part })
  return on.run((txn) => {
    const reply = prewrite(txn, request, { memory: on.memory, commitTsMax: TIMESTAMP_MAX, ...options })
    return { ...reply, unconfirmedTs: txn.unconfirmedTs, isCalculated: txn.isCommitTsCalculated }
  })
}

/** The errors, the timestamps of the reply and the writes, in one line. */
const outcome = (on: MvccRegion, part: Request, options?: Partial<PrewriteOptions>): string => {
  const { result, writes } = run(on, part, options)
  const { errors, minCommitTs, onePcCommitTs, unconfirmedTs } = result
  const timestamps = Object.entries({ min: minCommitTs, committed: onePcCommitTs, unconfirmed: unconfirmedTs })
  const set = timestamps.filter(([, ts]) => ts).map(([name, ts]) => `${name} ${ts}`)
  return [...errors.map(nameOfError), ...set, ...writes].join(", ")
}

const afterRead = (ts: bigint, isGiven = false, schedulerTs = 0n): MvccRegion => {
  const on = region()
  on.memory.onRead(ts, isGiven)
  on.memory.onSchedulerTs(schedulerTs)
  return on
}

type Case = readonly [name: string, on: () => MvccRegion, request: Request, outcome: string, Partial<PrewriteOptions>?]
const check = (cases: ReadonlyArray<Case>): void => {
  for (const [name, on, request, expected, options] of cases)
    test(name, () => expect(outcome(on(), request, options)).toBe(expected))
}
const version =
  (...args: Parameters<MvccRegion["version"]>) =>
  () =>
    region().version(...args)
const lock =
  (...args: Parameters<MvccRegion["lock"]>) =>
  () =>
    region().lock(...args)

describe("versions", () =>
  check([
    ["a commit at the start is no conflict", version(50n), {}, "lock a"],
    ["a commit after the start is a conflict", version(51n), {}, "conflict"],
    ["skipConstraintCheck ignores a conflict", version(51n), unchecked, "lock a"],
    ["the transaction's own rollback", version(50n, { type: "rollback" }), {}, "conflict"],
    ["the own rollback, overlapped by a commit", version(50n, { hasOverlappedRollback: true }), {}, "conflict"],
    ["an older rollback", version(49n, { type: "rollback" }), {}, "lock a"],
    ["an insert of an existing key", version(40n), only(Op.Insert), "alreadyExist"],
    ["CheckNotExists of an existing key", version(40n), only(Op.CheckNotExists), "alreadyExist"],
    ["CheckNotExists needs no lock", region, only(Op.CheckNotExists), ""],
    ["an unknown mutation", region, only(Op.Rollback), `prewrite does not support mutations of type ${Op.Rollback}`],
    ["the longest short value", region, ofBytes(255), "lock a"],
    ["the shortest long value", region, ofBytes(256), "value a@50, lock a"],
    ["a delete stores no value", region, only(Op.Del, { value: new Uint8Array(256) }), "lock a"],
    ["a lazy check at the start", version(50n), lazy, "lock a"],
    ["a lazy check after the start", version(51n), lazy, "conflict"],
    ["a key that was not locked is not checked", version(61n), unlocked, "lock a"],
    ["a retry accepts a commit at forUpdateTs", version(60n), { ...unlocked, ...retry }, "lock a"],
    ["a retry refuses a commit after forUpdateTs", version(61n), { ...unlocked, ...retry }, lost],
    ["a retry skips a foreign rollback", version(61n, { type: "rollback" }), { ...unlocked, ...retry }, "lock a"],
    [
      "a retry finds a commit right below a foreign rollback",
      () => region().version(61n).version(62n, { type: "rollback" }),
      { ...unlocked, ...retry },
      lost
    ]
  ]))

describe("locks", () =>
  check([
    [
      "all foreign locks are reported",
      () => lock({ startTs: 9n })().lock({ startTs: 9n }, "b"),
      both,
      "locked, locked"
    ],
    ["a conflict hides foreign locks", () => lock({ startTs: 9n })().version(51n, {}, "b"), both, "conflict"],
    ["a foreign lock in place of the own", lock({ startTs: 9n }), locked, lost],
    ["a lost lock without a newer version", version(49n), locked, "lock a"],
    ["a lost lock with a version at the start", version(50n), locked, lost],
    ["a held lock waives the check of versions", () => lock(ownLock)().version(61n), { ...locked, ...retry }, "lock a"],
    ["an optimistic prewrite", lock(ownLock), {}, "optimistic transaction 50 found its own pessimistic lock"],
    [
      "a pessimistic CheckNotExists",
      region,
      { ...unlocked, ...only(Op.CheckNotExists) },
      "a pessimistic transaction cannot prewrite CheckNotExists"
    ],
    ...[59n, 60n].map((expectedForUpdateTs): Case => {
      const request = { ...locked, forUpdateTsConstraints: [{ index: 0, expectedForUpdateTs }] }
      const expected = expectedForUpdateTs === 60n ? "lock a" : lost
      return [`a lock that is expected at ${expectedForUpdateTs}`, lock(ownLock), request, expected]
    }),
    ["a forced lock at a version that the client knows", lock({ ...ownLock, hasConflict: true }), locked, "lock a"],
    ["a forced lock at a version that the client does not know", lock(lateLock), locked, lost],
    [
      "unless the request names that version",
      lock(lateLock),
      { ...locked, forUpdateTsConstraints: [{ index: 0, expectedForUpdateTs: 61n }] },
      "lock a"
    ],
    [
      "a commit follows the version of such a lock",
      lock(lateLock),
      { ...locked, ...once, forUpdateTsConstraints: [{ index: 0, expectedForUpdateTs: 61n }] },
      "committed 62, put a@62, -lock a"
    ],
    [
      "a late lock and a late prewrite do not commit twice",
      () => region().version(61n, { startTs: 50n }).lock(lateLock),
      { ...locked, ...once },
      "committed 61"
    ],
    ["a missing shared lock", region, { ...unlocked, ...only(Op.SharedLock) }, lost],
    ["a held shared lock", () => region().share(50n), { ...locked, ...only(Op.SharedLock) }, "lock a"],
    ["a put on a shared key", () => region().share(9n), {}, "locked"]
  ]))

describe("assertions", () =>
  check([
    ["a missing key", region, exists, "assertionFailed"],
    ["a deleted key", version(40n, { type: "delete" }), exists, "assertionFailed"],
    ["an existing key", version(40n), isAbsent, "assertionFailed"],
    ["a put below a rollback", () => version(30n)().version(40n, { type: "rollback" }), exists, "lock a"],
    ["the level Off", region, asserting(Assertion.Exist, AssertionLevel.Off), "lock a"],
    ["no assertion", version(40n), asserting(Assertion.None, AssertionLevel.Strict), "lock a"],
    ["the level Fast makes no extra read", region, { ...exists, ...unchecked }, "lock a"],
    ["the level Strict finds no key", region, { ...strict, ...unchecked }, "assertionFailed"],
    ["the level Strict finds the key", version(40n), { ...strict, ...unchecked }, "lock a"],
    ["a conflict comes first", version(50n, { type: "rollback" }), { ...strict, ...unchecked }, "conflict"],
    ["a lost lock", region, { ...exists, ...locked }, "assertionFailed"],
    [
      "the conflict of a later key comes first",
      version(51n, {}, "b"),
      { ...exists, mutations: [...exists.mutations, both.mutations[1]] },
      "conflict"
    ]
  ]))

const noFallback = { hasNoFallback: true }
const readsAt = (checkTs: bigint) => ({ ...async, reads: { checkTs, keys: [], ranges: [], emptyRanges: [] } })
const givenRead = () => afterRead(70n, true)
const checksB = { mutations: [mutation(Op.Put), mutation(Op.CheckNotExists, { key: bytes("b") })], ...async }

describe("commit timestamps", () =>
  check([
    ["async commit", region, async, "min 51, lock a"],
    ["one phase", region, once, "committed 51, put a@51"],
    ["one phase of a delete", region, { ...once, ...only(Op.Del) }, "committed 51, delete a@51"],
    ["one phase of a lock", region, { ...once, ...only(Op.Lock) }, "committed 51, lock a@51"],
    ["one phase removes a pessimistic lock", lock(ownLock), { ...once, ...locked }, "committed 61, put a@61, -lock a"],
    ["above reads", () => afterRead(70n), async, "min 71, lock a"],
    ["at least the request's minimum", region, { ...async, minCommitTs: 80n }, "min 80, lock a"],
    ["at least the lock's minimum", lock({ ...ownLock, minCommitTs: 90n }), { ...async, ...locked }, "min 90, lock a"],
    ["at the request's maximum", region, { ...async, maxCommitTs: 51n }, "min 51, lock a"],
    ["above the request's maximum", region, { ...async, ...once, maxCommitTs: 50n }, "lock a"],
    ["above the store's maximum", region, { ...async, maxCommitTs: 99n }, "lock a", { commitTsMax: 50n }],
    ["of a checked key", region, { ...async, ...only(Op.CheckNotExists) }, "min 51"],
    ["of a checked key in two phases", region, { ...async, ...only(Op.CheckNotExists) }, "", { commitTsMax: 0n }],
    ["ignoring a far read", () => afterRead(farDistance + 1n), async, "min 51, lock a", { ignoresPending: true }],
    ["not from a read that may be in the future", givenRead, { ...async, minCommitTs: 70n }, "lock a"],
    ["minCommitTs proves a read to be past", givenRead, { ...async, minCommitTs: 71n }, "min 71, lock a"],
    ["the start proves a read to be past", () => afterRead(50n, true), async, "min 51, lock a"],
    ["forUpdateTs proves a read to be past", () => afterRead(60n, true), { ...async, ...unlocked }, "min 61, lock a"],
    ["checkTs proves a read to be past", givenRead, readsAt(70n), "min 71, lock a"],
    ["an earlier checkTs proves nothing", givenRead, readsAt(69n), "lock a"],
    ["a duplicate returns the first timestamp", lock({ secondaries: [], minCommitTs: 55n }), async, "min 55"],
    ["the highest of all keys", lock({ secondaries: [], minCommitTs: 55n }), { ...async, ...both }, "min 55, lock b"],
    ["a duplicate of a fallback falls back", lock({ minCommitTs: 55n }), { ...async, ...both }, "lock b"],
    ["a duplicate of a commit", version(55n, { startTs: 50n }, "b"), { ...once, ...both }, "committed 55"],
    ["no fallback: confirmed", region, async, "min 51, lock a", { ...noFallback, commitTsMax: 51n }],
    ["no fallback: unconfirmed", region, async, "min 51, unconfirmed 50, lock a", { ...noFallback, commitTsMax: 50n }],
    ["no fallback: a read in the future", givenRead, async, "min 71, unconfirmed 70, lock a", noFallback],
    ["no fallback: a read in the past", () => afterRead(70n, true, 70n), async, "min 71, lock a", noFallback],
    [
      "no fallback: old locks",
      lock(),
      async,
      "transaction 50 already has locks for a commit in two phases",
      noFallback
    ],
    ["no fallback: an unlisted checked key", region, checksB, "min 51, lock a", noFallback],
    ...[{ secondaries: [bytes("b")] }, { primaryLock: bytes("b") }, { txnSize: 2n ** 64n - 1n }].map((part): Case => {
      const name = `no fallback: a checked key that ${Object.keys(part)} lists`
      return [name, region, { ...checksB, ...part }, "min 51, lock a, lock b", noFallback]
    }),
    ["a listed checked key of other clients", region, { ...checksB, secondaries: [bytes("b")] }, "min 51, lock a"]
  ]))

test("only async and one-phase commit count as calculated", () => {
  expect([{}, async, once].map((part) => run(region(), part).result.isCalculated)).toEqual([false, true, true])
})

test("a new lock keeps the higher values of the pessimistic lock, and lists secondaries only on the primary key", () => {
  const raised = { ttlMs: 900, forUpdateTs: 70n, minCommitTs: 80n }
  const on = region().lock({ ...ownLock, ...raised })
  run(on, { ...locked, ...both, lockTtl: 300, minCommitTs: 65n, txnSize: 2n })
  expect(on.lockOf()).toMatchObject({ ...raised, type: "put", txnSize: 2n, shortValue: bytes("new") })
  expect(on.lockOf("b")).toMatchObject({ ttlMs: 300, forUpdateTs: 60n, minCommitTs: 65n })
  expect(on.lockOf()?.secondaries).toBeUndefined()

  const other = region()
  run(other, { ...async, mutations: [mutation(Op.Del), both.mutations[1]], secondaries: [bytes("b")] })
  expect([other.lockOf()?.secondaries, other.lockOf("b")?.secondaries]).toEqual([[bytes("b")], []])
  expect(other.lockOf()?.shortValue).toBeUndefined()
})

test("a pessimistic transaction is told to resolve a foreign lock at once", () => {
  const ttlFor = (part: Request) => run(region().lock({ startTs: 9n }), part).result.errors[0].locked.lockTtl
  expect([ttlFor({}), ttlFor(unlocked)]).toEqual([100, 0])
})

test("a check for existence counts as a read", () => {
  const readsOf = (op: kvrpcpb.Op) => {
    const [prewritten, flushed] = [region(), region()]
    run(prewritten, only(op))
    flushOn(flushed, only(op))
    return [prewritten.memory.maxTs, flushed.memory.maxTs].join()
  }
  expect([Op.Put, Op.Insert, Op.CheckNotExists].map(readsOf)).toEqual(["0,0", "50,50", "50,50"])
})

test("a duplicate of a pessimistic one-phase commit is recognized from memory", () => {
  const on = region()
  expect(outcome(on, { ...once, ...unlocked })).toBe("committed 61, put a@61")
  expect(outcome(on, { ...once, ...unlocked })).toBe("committed 61")
})

test.each([[unchecked], [unlocked]])("a long value is not committed twice without a check of versions (%#)", (part) => {
  const on = region()
  run(on, { ...once, ...ofBytes(256) })
  expect(outcome(on, { ...part, ...ofBytes(256) })).toBe("")
  expect(outcome(on, { ...part, ...ofBytes(255) })).toBe("lock a")
})

const flushOn = (on: MvccRegion, part: Partial<kvrpcpb.FlushRequest>): string => {
  const request = kvrpcpb.FlushRequest.create({ ...only(Op.Put), generation: 2, primaryKey: bytes("a"), ...part })
  const { result, writes } = on.run((txn) => flush(txn, request, on.memory).map(nameOfError))
  return [result, writes].flat().join(", ")
}

describe("flush", () => {
  const [first, firstLong] = [lock({ generation: 1 }), lock({ generation: 1, shortValue: undefined })]
  const firstDelete = lock({ generation: 1, type: "delete" })
  test.each([
    ["generation 0", region, { generation: 0 }, "flush needs a generation above 0"],
    ["an unknown mutation", region, only(Op.Lock), `flush does not support mutations of type ${Op.Lock}`],
    ["a foreign lock", lock({ startTs: 9n }, "b"), both, "locked"],
    ["a pessimistic lock", lock(ownLock), {}, "a pipelined transaction cannot have pessimistic locks"],
    ["a conflict", version(51n), {}, "conflict"],
    ["a duplicate after the commit", version(55n, { startTs: 50n }, "b"), both, ""],
    ["the same generation", first, { generation: 1 }, ""],
    ["a newer generation", first, {}, "lock a"],
    ["an insert after a put", first, only(Op.Insert), "alreadyExist"],
    ["a check after a put", first, only(Op.CheckNotExists), "alreadyExist"],
    ["an insert after a delete", firstDelete, only(Op.Insert), "lock a"],
    ["a check needs no lock", region, only(Op.CheckNotExists), ""],
    ["the longest short value", region, ofBytes(255), "lock a"],
    ["the shortest long value", firstLong, ofBytes(256), "value a@50, lock a"],
    ["a short value after a long one", firstLong, {}, "-value a@50, lock a"],
    ["an assertion of the first flush", region, exists, "assertionFailed"],
    ["an assertion of a later flush", first, exists, "lock a"],
    [
      "a conflict comes before an assertion",
      version(51n, {}, "b"),
      { ...exists, mutations: [...exists.mutations, both.mutations[1]] },
      "conflict"
    ]
  ])("%s", (_, on, request, expected) => expect(flushOn(on(), request)).toBe(expected))

  test("a later flush keeps a raised TTL and minCommitTs", () => {
    const on = region().lock({ generation: 1, ttlMs: 900, minCommitTs: 80n })
    flushOn(on, { ...both, lockTtl: 300 })
    expect(on.lockOf()).toMatchObject({ ttlMs: 900, minCommitTs: 80n, generation: 2, shortValue: bytes("new") })
    expect(on.lockOf("b")).toMatchObject({ ttlMs: 300, minCommitTs: 51n })
  })

  test("a transaction reads back only its own puts and deletes", () => {
    const regions = [first, firstDelete, region, lock({ startTs: 9n }), lock({ type: "lock" })]
    const found = regions.map((on) => on().run((txn) => readFlushed(txn, keyNamed("a"))).result)
    expect(found).toEqual([bytes("locked"), bytes(""), undefined, undefined, undefined])
  })
})

test("many inserts are checked one by one if the engine cannot seek several keys at once", () => {
  const { view } = region().version(40n).reader
  const plain = { get: view.get.bind(view), getMany: view.getMany.bind(view), scan: view.scan.bind(view) }
  const mutations = [..."bcdefghijklmnopqrsta"].map((key) => mutation(Op.Insert, { key: bytes(key) }))
  const request = kvrpcpb.PrewriteRequest.create({ mutations, startVersion: 50n })
  const options = { memory: region().memory, commitTsMax: 0n }
  const { errors } = prewrite(new MvccTxn(new MvccReader(plain), 50n), request, options)
  expect(errors.map(nameOfError)).toEqual(["alreadyExist"])
})
