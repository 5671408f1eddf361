/**
 * Prewrite, the first phase of a transaction: each key gets a lock that holds its new value. After that the transaction
 * can be committed, if all keys in all regions have their lock.
 *
 *   two phases  the client commits later, with a timestamp from the scheduler
 *   async       as above, but the transaction counts as committed once every key is locked. Its commit timestamp is the
 *               highest `minCommitTs` of its locks.
 *   one phase   all keys are in this request: they are committed at once, without locks
 *
 * A request can arrive more than once, also after the transaction has committed. Source: tikv
 * `src/storage/txn/{actions,commands}/prewrite.rs`.
 */
import { equalBytes, kvrpcpb, mapKey, TIMESTAMP_MAX } from "@reefkv/wire"
import { freeKeys } from "./freeKeys.ts"
import {
  aborted,
  alreadyExists,
  assertionFailed,
  KeyFailure,
  keyIsLocked,
  keyIsShared,
  pessimisticLockLost,
  writeConflict
} from "./KeyFailure.ts"
import { type LockRecord, type LockType, shortValueMaxBytes } from "./LockRecord.ts"
import { type MvccKey, mvccKey } from "./MvccKey.ts"
import type { Version } from "./MvccReader.ts"
import type { MvccTxn } from "./MvccTxn.ts"
import type { TxnMemory } from "./TxnMemory.ts"
import { isChange } from "./WriteRecord.ts"

const {
  Assertion,
  AssertionLevel,
  Op,
  PrewriteRequest_PessimisticAction: Action,
  WriteConflict_Reason: Reason
} = kvrpcpb

export interface PrewriteOptions {
  readonly memory: TxnMemory
  /** The highest commit timestamp that can be calculated. With 0n the transaction falls back to two phases. */
  readonly commitTsMax: bigint
  /** The client cannot fall back. A timestamp above `commitTsMax` is calculated too, and sets `MvccTxn.unconfirmedTs`. */
  readonly hasNoFallback?: boolean
  /** No read of these keys has a pending timestamp. See AtomicWrites.ts. */
  readonly ignoresPending?: boolean
  /** The key of each mutation, if the caller has converted them already. */
  readonly keys?: ReadonlyArray<MvccKey>
}

export type Prewritten = Pick<kvrpcpb.PrewriteResponse, "errors" | "minCommitTs" | "onePcCommitTs">

interface KeyResult {
  /** 0n: this key cannot be part of a transaction whose commit timestamp is calculated. */
  readonly minCommitTs: bigint
}

/** The result for a mutation that adds a lock, or a version in a commit in one phase. */
interface NewLock extends KeyResult {
  readonly key: MvccKey
  readonly type: Exclude<LockType, "pessimistic">
  readonly shortValue: Uint8Array | undefined
  /** The lock that it replaces. */
  readonly pessimistic: LockRecord | undefined
}

interface Request extends PrewriteOptions {
  /** A mutation with CheckNotExists gets a lock. See `listsCheckedKeys`. */
  readonly locksCheckedKeys: boolean
  calculatesCommitTs: boolean
  /** The lowest commit timestamp that can be calculated, unless a pessimistic lock demands a higher one. */
  readonly calculatedTs: bigint
  readonly txn: MvccTxn
  readonly request: kvrpcpb.PrewriteRequest
  readonly isRetry: boolean
  readonly isPessimistic: boolean
  /** The result of `freeKeys`. */
  readonly free: Uint8Array | undefined
  /** By the index of the mutation. A request can have thousands of constraints. */
  readonly expectedForUpdateTs: ReadonlyMap<number, bigint> | undefined
}

/** What the checks of a key need to know of its request. */
export interface Checked {
  readonly txn: MvccTxn
  readonly request: Pick<kvrpcpb.PrewriteRequest, "assertionLevel" | "forUpdateTs" | "primaryLock">
}

/** True if the request has a timestamp from the scheduler that shows `ts` to be in the past. See rule 4 in CommitTimestamps.ts. */
const isNewerThan = ({ forUpdateTs, minCommitTs, reads, startVersion }: kvrpcpb.PrewriteRequest, ts: bigint): boolean =>
  ts <= startVersion || ts < minCommitTs || ts <= forUpdateTs || ts <= (reads?.checkTs ?? 0n)

/** client-rust sends this `txnSize` with every prewrite. Source: `new_prewrite_request`. */
const rustTxnSize = 2n ** 64n - 1n

/**
 * True if the transaction counts a key with CheckNotExists among its keys, as client-rust does. Without a lock on that
 * key, an acknowledged async commit would be rolled back. A commit in one phase needs a record there too. Otherwise a
 * later write of that key would make a repeated request report a conflict for a transaction that has committed.
 *
 * client-rust can omit the secondaries from a request without the primary key, and then only its `txnSize` shows this.
 */
const listsCheckedKeys = ({ mutations, primaryLock, secondaries, txnSize }: kvrpcpb.PrewriteRequest): boolean => {
  if (txnSize === rustTxnSize) return true
  const checked = mutations.filter(({ op }) => op === Op.CheckNotExists)
  if (checked.length === 0) return false
  const listed = new Set([primaryLock, ...secondaries].map(mapKey))
  return checked.some(({ key }) => listed.has(mapKey(key)))
}

export const prewrite = (txn: MvccTxn, request: kvrpcpb.PrewriteRequest, options: PrewriteOptions): Prewritten => {
  const { hasNoFallback = false, memory } = options
  const isPessimistic = request.forUpdateTs !== 0n
  const isRetry =
    (request.context?.isRetryRequest ?? false) || (isPessimistic && memory.isCommitted(request.startVersion))
  const { maxCommitTs } = request
  const allowedTs = maxCommitTs === 0n || maxCommitTs > options.commitTsMax ? options.commitTsMax : maxCommitTs
  const areReadsPast = isNewerThan(request, memory.givenTs) || (hasNoFallback && memory.givenTs <= memory.schedulerTs)
  const confirmedTsMax = areReadsPast ? allowedTs : 0n
  // Also without a `commitTsMax`: a repeated request must learn what the first one has calculated.
  let calculates = request.useAsyncCommit || request.tryOnePc
  const locks: Array<NewLock> = []
  const errors: Array<kvrpcpb.KeyError> = []
  let assertion: KeyFailure | undefined
  let commitTs = 0n
  const result = (): Prewritten => ({
    errors,
    minCommitTs: calculates && request.useAsyncCommit ? commitTs : 0n,
    onePcCommitTs: calculates && request.tryOnePc ? commitTs : 0n
  })
  const fail = (failure: KeyFailure): Prewritten => {
    txn.writes.length = 0
    return { errors: [failure.keyError], minCommitTs: 0n, onePcCommitTs: 0n }
  }

  const { mutations } = request
  const readTs = options.ignoresPending ? memory.nearTs : memory.maxTs
  const keys = options.keys ?? mutations.map(({ key }) => mvccKey(key))
  const r: Request = {
    memory,
    commitTsMax: hasNoFallback ? TIMESTAMP_MAX : confirmedTsMax,
    locksCheckedKeys: hasNoFallback && listsCheckedKeys(request),
    txn,
    request,
    isRetry,
    isPessimistic,
    calculatesCommitTs: calculates,
    calculatedTs: max(request.minCommitTs, max(readTs, max(txn.startTs, request.forUpdateTs)) + 1n),
    free: isPessimistic || request.skipConstraintCheck ? undefined : freeKeys(txn, mutations, keys),
    expectedForUpdateTs: isPessimistic
      ? new Map(request.forUpdateTsConstraints.map((one) => [one.index, one.expectedForUpdateTs]))
      : undefined
  }
  for (let index = 0; index < mutations.length; index++) {
    const key = keys[index] as MvccKey
    let failure: KeyFailure | undefined
    try {
      r.calculatesCommitTs = calculates
      const one = prewriteKey(r, key, mutations[index] as kvrpcpb.Mutation, index)
      if ("key" in one) locks.push(one)
      if (!calculates) continue
      if (one.minCommitTs > commitTs) commitTs = one.minCommitTs
      if (one.minCommitTs !== 0n) continue
    } catch (error) {
      if (!(error instanceof KeyFailure)) throw error
      if (error.kind === "assertion") {
        assertion ??= error
        continue
      }
      if (error.kind === "other") return fail(error)
      failure = error
    }
    // The key may look like this because the transaction has committed, and this request arrived again.
    const outcome = txn.reader.outcome(key, txn.startTs)
    if (outcome.type === "committed") {
      txn.writes.length = 0
      errors.length = 0
      commitTs = outcome.commitTs
      return result()
    }
    if (failure === undefined) calculates = false
    else if (failure.kind === "locked") errors.push(failure.keyError)
    else return fail(failure)
  }
  if (assertion !== undefined) return fail(assertion)
  if (errors.length > 0) {
    txn.writes.length = 0
    return { errors, minCommitTs: 0n, onePcCommitTs: 0n }
  }
  if (hasNoFallback && !calculates)
    return fail(aborted(`transaction ${txn.startTs} already has locks for a commit in two phases`))
  txn.isCommitTsCalculated = calculates
  if (hasNoFallback && commitTs > confirmedTsMax) txn.unconfirmedTs = commitTs - 1n
  if (calculates && request.tryOnePc) {
    for (const { key, pessimistic, shortValue, type } of locks) {
      txn.putWrite(key, commitTs, { type, startTs: txn.startTs, shortValue })
      if (pessimistic !== undefined) txn.unlock(key)
    }
    // The version shows it if an optimistic transaction arrives again.
    if (isPessimistic) memory.onCommitted(txn.startTs)
  } else {
    for (const one of locks) txn.putLock(one.key, lockOf(r, one, calculates && request.useAsyncCommit))
  }
  return result()
}

/** Throws KeyFailure. */
const prewriteKey = (r: Request, key: MvccKey, mutation: kvrpcpb.Mutation, index: number): KeyResult | NewLock => {
  const { isPessimistic, memory, request, txn } = r
  const { startTs } = txn
  const action = isPessimistic
    ? (request.pessimisticActions[index] ?? Action.SKIP_PESSIMISTIC_CHECK)
    : Action.SKIP_PESSIMISTIC_CHECK
  const type = lockTypeOf(mutation.op) ?? (r.locksCheckedKeys ? "lock" : undefined)
  if (isPessimistic && mutation.op === Op.CheckNotExists)
    throw aborted("a pessimistic transaction cannot prewrite CheckNotExists")
  if (mutation.op === Op.Insert || mutation.op === Op.CheckNotExists) memory.onRead(startTs)

  const existing = mutation.op === Op.SharedLock ? txn.lock(key) : exclusiveLock(txn, key)
  let isAmended = false
  if (existing !== undefined) {
    if (existing.startTs !== startTs) {
      if (action === Action.DO_PESSIMISTIC_CHECK) throw pessimisticLockLost(key, startTs)
      // A pessimistic transaction meets such locks on keys that it did not lock before. With a TTL of 0 its client resolves
      // the lock at once instead of waiting.
      throw keyIsLocked(key, existing, isPessimistic ? { lockTtl: 0 } : {})
    }
    if (existing.type !== "pessimistic") {
      return { minCommitTs: existing.secondaries === undefined ? 0n : existing.minCommitTs }
    }
    if (!isPessimistic) throw aborted(`optimistic transaction ${startTs} found its own pessimistic lock`)
    const expectedTs = r.expectedForUpdateTs?.get(index)
    if (expectedTs !== undefined && expectedTs !== existing.forUpdateTs) throw pessimisticLockLost(key, startTs)
  } else if (mutation.op === Op.SharedLock) throw pessimisticLockLost(key, startTs)
  else if (action === Action.DO_PESSIMISTIC_CHECK) {
    checkUnchangedSinceStart(r, key, mutation)
    isAmended = true
  }

  const skipsVersions = isPessimistic
    ? action === Action.DO_PESSIMISTIC_CHECK || (action === Action.SKIP_PESSIMISTIC_CHECK && !r.isRetry)
    : request.skipConstraintCheck
  const isKnown = !skipsVersions && (r.free?.[index] === 1 || isUnchanged(r, key, mutation))
  const newest = skipsVersions || isKnown ? undefined : checkVersions(r, key, mutation, action)
  if (!isAmended) checkAssertion(r, key, mutation, action, newest, !skipsVersions)

  if (type === undefined) return { minCommitTs: r.commitTsMax === 0n ? 0n : max(request.minCommitTs, startTs + 1n) }
  const isLongPut = type === "put" && mutation.value.length > shortValueMaxBytes
  if (isLongPut && (isPessimistic || skipsVersions)) checkNotCommitted(r, key)
  return lockKey(r, key, type, mutation.value, existing)
}

/**
 * A long value is stored under the start timestamp, so two commits of one transaction would share it, and GC of the first would delete
 * it. Only the full check of an optimistic transaction excludes an earlier commit.
 */
const checkNotCommitted = ({ request, txn }: Request, key: MvccKey): void => {
  const { reader, startTs } = txn
  if (!reader.hasLongValue(key, startTs) || reader.outcome(key, startTs).type !== "committed") return
  const newest = reader.newest(key)
  if (newest !== undefined) throw writeConflict(key, startTs, request.primaryLock, newest, Reason.Optimistic)
}

/** The lock on a key that the transaction wants for itself. Throws KeyFailure if others share it. */
export const exclusiveLock = (txn: MvccTxn, key: MvccKey): LockRecord | undefined => {
  const stored = txn.storedLock(key)
  if (stored?.type === "shared") throw keyIsShared(key, stored)
  return stored
}

const lockKey = (
  { calculatedTs, calculatesCommitTs, commitTsMax, txn }: Request,
  key: MvccKey,
  type: NewLock["type"],
  value: Uint8Array,
  pessimistic: LockRecord | undefined
): NewLock => {
  const calculated = pessimistic === undefined ? calculatedTs : max(calculatedTs, pessimistic.minCommitTs)
  const isShort = value.length <= shortValueMaxBytes
  if (type === "put" && !isShort) txn.putValue(key, value)
  return {
    minCommitTs: calculatesCommitTs && calculated <= commitTsMax ? calculated : 0n,
    key,
    type,
    shortValue: type === "put" && isShort ? value : undefined,
    pessimistic
  }
}

const lockOf = ({ request, txn }: Request, added: NewLock, isAsyncCommit: boolean): LockRecord => {
  const { key, minCommitTs, pessimistic, shortValue, type } = added
  return {
    type,
    primary: request.primaryLock,
    startTs: txn.startTs,
    // Heartbeats and readers may have raised the TTL and `minCommitTs` of the pessimistic lock.
    ttlMs: Math.max(request.lockTtl, pessimistic?.ttlMs ?? 0),
    shortValue,
    forUpdateTs: max(request.forUpdateTs, pessimistic?.forUpdateTs ?? 0n),
    txnSize: request.txnSize,
    minCommitTs: minCommitTs === 0n ? max(request.minCommitTs, pessimistic?.minCommitTs ?? 0n) : minCommitTs,
    secondaries: isAsyncCommit ? (equalBytes(key.user, request.primaryLock) ? request.secondaries : []) : undefined
  }
}

const lockTypeOf = (op: kvrpcpb.Op): NewLock["type"] | undefined => {
  if (op === Op.Put || op === Op.Insert) return "put"
  if (op === Op.Del) return "delete"
  if (op === Op.Lock || op === Op.SharedLock) return "lock"
  if (op === Op.CheckNotExists) return undefined
  throw aborted(`prewrite does not support mutations of type ${op}`)
}

/**
 * The key should have a pessimistic lock and has none: the lock was lost with a leader. If nothing was written since the
 * transaction started, no other transaction can have held it, and the prewrite continues.
 */
const checkUnchangedSinceStart = (r: Request, key: MvccKey, mutation: kvrpcpb.Mutation): void => {
  const { reader, startTs } = r.txn
  const newest = reader.newest(key)
  if (newest !== undefined && newest.commitTs >= startTs) throw pessimisticLockLost(key, startTs)
  checkAssertion(r, key, mutation, Action.DO_PESSIMISTIC_CHECK, newest, true)
}

/** The key has no version since the start of the transaction, and an older one does not matter. */
const isUnchanged = ({ request, txn }: Request, key: MvccKey, { assertion, op }: kvrpcpb.Mutation): boolean =>
  (op === Op.Put || op === Op.Del) &&
  (assertion === Assertion.None || request.assertionLevel === AssertionLevel.Off) &&
  txn.bounds?.isBefore(key.stored, txn.startTs) === true

/** Throws if another transaction has written the key since this one read it. Returns the newest version that counts. */
export const checkVersions = (
  { request, txn }: Checked,
  key: MvccKey,
  { op }: kvrpcpb.Mutation,
  action: kvrpcpb.PrewriteRequest_PessimisticAction
): Version | undefined => {
  const { reader, startTs } = txn
  const { forUpdateTs, primaryLock } = request
  const conflict = (version: Version, reason: kvrpcpb.WriteConflict_Reason) =>
    writeConflict(key, startTs, primaryLock, version, reason)
  let version = reader.newest(key)
  for (; version !== undefined; version = reader.newest(key, version.commitTs - 1n)) {
    const { commitTs, write } = version
    if (commitTs === startTs && (write.type === "rollback" || write.hasOverlappedRollback)) {
      throw conflict(version, Reason.SelfRolledBack)
    }
    if (forUpdateTs === 0n) {
      if (commitTs > startTs) throw conflict(version, Reason.Optimistic)
    } else {
      if (action === Action.DO_CONSTRAINT_CHECK && commitTs > startTs) {
        throw conflict(version, Reason.LazyUniquenessCheck)
      }
      if (commitTs > forUpdateTs) {
        // A rollback changed nothing.
        if (write.type === "rollback") continue
        throw pessimisticLockLost(key, startTs)
      }
    }
    const mustNotExist = op === Op.Insert || op === Op.CheckNotExists
    if (mustNotExist && reader.newestPut(key, commitTs) !== undefined) throw alreadyExists(key)
    return version
  }
  return undefined
}

/** `newest` is the newest version, if `isLoaded`. */
export const checkAssertion = (
  r: Checked,
  key: MvccKey,
  mutation: kvrpcpb.Mutation,
  action: kvrpcpb.PrewriteRequest_PessimisticAction,
  newest: Version | undefined,
  isLoaded: boolean
): void => {
  const { request, txn } = r
  const { assertion } = mutation
  if (assertion === Assertion.None || request.assertionLevel === AssertionLevel.Off) return
  // Another read only for the assertion is too expensive for the level Fast.
  if (request.assertionLevel !== AssertionLevel.Strict && !isLoaded) return
  const isKnown = isLoaded && (newest === undefined || isChange(newest.write))
  const existing = isKnown ? newest : txn.reader.newestPut(key, newest?.commitTs)
  const exists = existing?.write.type === "put"
  if (exists === (assertion === Assertion.Exist)) return
  // A rollback of this transaction can be the cause. It is the more helpful error.
  if (!isLoaded) checkVersions(r, key, mutation, action)
  throw assertionFailed(key, txn.startTs, assertion, existing)
}

const max = (a: bigint, b: bigint): bigint => (a > b ? a : b)
