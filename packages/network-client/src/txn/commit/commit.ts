/**
 * The commit of a transaction:
 *
 *   prewrite every key ─▶ take the commit timestamp ─▶ commit the primary key ─▶ commit the other keys in the
 *   background
 *          └▶ conflict: remove the locks; the client runs the whole transaction again
 *
 * The transaction is committed once its primary key is. If this process stops before that, the locks expire, and the
 * next transaction that meets them rolls them back. If it stops afterwards, a transaction that meets one of the locks
 * commits it.
 *
 * A small transaction can end with the prewrite. If all its keys are in one request, the store commits them at once
 * (one-phase commit). If not, the transaction is committed as soon as every key has its lock (async commit). In both
 * cases the stores calculate the commit timestamp. Any store may decline by returning no timestamp, and the transaction
 * then falls back to two phases. A larger transaction within one region also tries one phase (largeOnePhase.ts).
 *
 * A serializable transaction within one region lists its reads in the prewrite, and the store commits it in one phase
 * if they are unchanged. Any other serializable transaction repeats its reads at the commit timestamp, before it
 * commits the primary key (checkReads.ts).
 */
import { equalBytes, type kvrpcpb } from "@reefkv/wire"
import { Deferred, Effect, Exit, Result } from "effect"

import { KvError, nothingWritten } from "../../contract/KvError.ts"
import { type KeyItem, sizeOf } from "../../contract/keys.ts"
import { fitsOneRequest } from "../../routing/runBatch.ts"
import { isKnownToHave, learnAbility, stateOfAbility } from "../../servers/abilities.ts"
import type { OpenTransaction } from "../attempt/OpenTransaction.ts"
import { conflictAt, existsAlready, isAboutRequest, mustRead, refusalOf, type TxnParts } from "../attempt/TxnParts.ts"
import type { Mutation } from "../buffer/Mutation.ts"
import { timeForWrites } from "../call/TimeLimit.ts"
import type { ClearLocks } from "../locks/clearLocks.ts"
import { LockWait } from "../locks/LockWait.ts"
import { heartBeatCommand, rollbackCommand } from "../requests/commands.ts"
import { checkReads, needsCheck, readsForStore } from "./checkReads.ts"
import { commitCommand, type OnlyRead, type Prewriting, prewriteCommand } from "./commitCommands.ts"
import { mayLoseLocks, renewedLimit, staleView, timeIsOver } from "./commitConditions.ts"
import { type Begun, isSmall, makePrewriting, PrewriteRound, withCheck } from "./fastPath.ts"
import { fitsOnePhase, prewriteInOnePhase } from "./onePhase.ts"
import { keyOfRerun, lockLate, mustGiveWay } from "./prewriteConflicts.ts"
import { checkRecordsKept, settleSmall, undetermined } from "./settle.ts"
import { storesTakeTimestamp, withoutStoreTimestamp } from "./storeTimestamp.ts"

/**
 * Commits a transaction. Returns the conflict that prevented the commit, or undefined after success. It must not be
 * interrupted. `begun` is the prewrite that `commitAtOnce` has already sent, if any.
 */
export type Commit = (txn: OpenTransaction, begun?: Begun) => Effect.Effect<KvError | undefined, KvError>

/**
 * How often a commit validates its reads again because readers pushed its commit timestamp. TiKV does not limit such
 * pushes. This concerns only a transaction with snapshot isolation that checks references between rows, and whose body
 * has locked the primary key.
 */
const pushesMax = 2

export const makeCommit = (parts: TxnParts, clearLocks: ClearLocks): Commit => {
  const { codec, runner, settings } = parts.routing

  /**
   * Commits or rolls back the remaining locks of a decided transaction in the background. Failures are ignored, because
   * other transactions resolve any locks that remain.
   */
  const finish = (
    { startTs }: Prewriting,
    items: ReadonlyArray<KeyItem>,
    work: (deadlineMs: number) => Effect.Effect<void, KvError>
  ): void => {
    if (items.length === 0) return
    const deadlineMs = runner.nowMs() + settings.timeoutMs + timeForWrites(items.length, 0)
    const done = Deferred.makeUnsafe<boolean>()
    parts.finishing.set(startTs, done)
    const ended = Effect.onExit(work(deadlineMs), (exit) => {
      parts.finishing.delete(startTs)
      return Deferred.succeed(done, Exit.isSuccess(exit))
    })
    parts.finish(Effect.ignore(ended))
  }

  const commitInBackground = (items: ReadonlyArray<KeyItem>, txn: Prewriting, commitTs: bigint): void =>
    finish(txn, items, (until) => parts.each(items, until, (group) => commitCommand(codec, group, txn, commitTs)))

  /** Returns the error that ends the prewrite, or undefined if the key is merely locked and a retry may succeed. */
  const endOf = (error: kvrpcpb.KeyError, open: OpenTransaction, txn: Prewriting): KvError | undefined => {
    const { abort, alreadyExist, conflict, locked } = error
    if (conflict !== undefined) {
      return open.lostTo(conflict.conflictTs, codec.decodeKey(conflict.key), "was changed by another transaction")
    }
    if (alreadyExist !== undefined) return existsAlready(codec.decodeKey(alreadyExist.key))
    if (locked !== undefined) return undefined
    // The store accepted this transaction's pessimistic locks earlier, so an abort now means that they were lost.
    if (abort !== "" && txn.forUpdateTs !== 0n && !isAboutRequest(error))
      return conflictAt(undefined, `has lost its locks: ${abort}`)
    return refusalOf(error)
  }

  interface Prewritten {
    /** The commit timestamp, or 0n if the stores did not commit the transaction and it needs the second phase. */
    readonly commitTs: bigint
    readonly hasLocks: boolean
    readonly failure: KvError | undefined
  }

  const failed = (failure: KvError): Prewritten => ({ commitTs: 0n, hasLocks: false, failure })

  interface Progress {
    readonly locked: Set<Mutation>
    /**
     * True if every key may be prewritten. It can be true even after a failed round of prewrites, because the failed
     * request may be for keys that an earlier round locked.
     */
    mayHaveAllLocks: boolean
  }

  const prewrite = Effect.fnUntraced(function* (
    open: OpenTransaction,
    txn: Prewriting,
    progress: Progress,
    /** The response to a prewrite that was already sent, if any. */
    first: PrewriteRound | undefined
  ): Effect.fn.Return<Prewritten, KvError> {
    const { locked } = progress
    const wait = new LockWait(parts, clearLocks, open.call)
    const gaveWay = (locks: ReadonlyArray<kvrpcpb.LockInfo>, isConfirmed: boolean): KvError | undefined => {
      const blocksOthers = locked.size > 0 || txn.hasLostAnswer || txn.forUpdateTs !== 0n
      const lock = locks.find((one) =>
        mustGiveWay(open, txn, one, { blocksOthers, isConfirmed, pausedMs: wait.pausedMs })
      )
      if (lock === undefined) return undefined
      const holder = lock.lockVersion > txn.startTs ? "a newer" : "another"
      return open.lostTo(lock.lockVersion, codec.decodeKey(lock.key), `is locked by ${holder} transaction`)
    }
    let known = first
    for (;;) {
      const round = known ?? new PrewriteRound()
      if (known === undefined) {
        if (runner.nowMs() >= open.deadlineMs) return failed(timeIsOver())
        const kept = yield* Effect.result(open.checkKept(txn.startTs))
        if (Result.isFailure(kept)) {
          if (kept.failure.code !== "history-collected" || txn.forUpdateTs === 0n) return yield* kept.failure
          // Garbage collection removes the transaction's pessimistic locks. Report that as a conflict, as a store
          // would.
          return failed(conflictAt(txn.primary, "has lost its lock to a garbage collection"))
        }
        progress.mayHaveAllLocks = locked.size > 0
        yield* parts.each(
          txn.mutations,
          txn.isSmall ? open.answerDeadlineMs : open.deadlineMs,
          (group) => prewriteCommand(codec, group, txn),
          ({ value }, taken) => {
            round.onReply(value, taken)
            return undefined
          }
        )
      }
      known = undefined
      const { commitTs, hasLocks, refused } = round
      if (refused.length === 0 && round.answered >= txn.mutations.length)
        return { commitTs, hasLocks, failure: undefined }
      for (const one of round.locked) locked.add(one)
      progress.mayHaveAllLocks = locked.size === txn.mutations.length
      if (round.lacksTimestamp) {
        const changed = yield* Effect.result(withoutStoreTimestamp(open, txn, txn.hasLostAnswer || locked.size > 0))
        if (Result.isFailure(changed)) return failed(changed.failure)
      }
      if (refused.length === 0) continue
      if (open.isPresuming) return failed(mustRead())
      const errors: Array<kvrpcpb.KeyError> = []
      for (const one of refused)
        errors.push(...(txn.guards === undefined ? one.errors : yield* lockLate(open, txn, one)))
      const locks = errors.flatMap((error) => error.locked ?? [])
      const failure =
        errors.map((error) => endOf(error, open, txn)).find((end) => end !== undefined) ?? gaveWay(locks, false)
      if (failure !== undefined) return failed(failure)
      const held = yield* wait.heldOf(locks)
      if (held === undefined) continue
      const conflict = gaveWay([held], true)
      if (conflict !== undefined) return failed(conflict)
      open.startHeartBeats(txn.startTs, txn.primary)
      yield* wait.pass(held)
    }
  })

  const commitPrimary = Effect.fnUntraced(function* (
    txn: Prewriting,
    open: OpenTransaction
  ): Effect.fn.Return<bigint | KvError, KvError> {
    const { deadlineMs } = open
    // Send heartbeats, because obtaining the timestamp, renewing a commit limit or validating the reads can each
    // outlast the locks' TTL.
    open.startHeartBeats(txn.startTs, txn.primary)
    yield* Effect.mapError(open.checkKept(txn.startTs), notCommitted)
    // Remember the renewed commit limit for later rounds. Renewing it in each round would give readers time to push the
    // commit timestamp again.
    let limitTs = 0n
    for (let pushes = 1; ; pushes++) {
      const commitTs = yield* parts.timestamp(deadlineMs)
      if (limitTs < commitTs) {
        const limit = yield* renewedLimit(open, commitTs)
        if (typeof limit !== "bigint") return limit
        limitTs = limit
      }
      if (txn.checksReads) {
        const changed = yield* Effect.mapError(checkReads(open, commitTs, { isPrewritten: true }), notCommitted)
        if (changed !== undefined) return changed
      }
      if (!txn.hasLostAnswer && runner.nowMs() >= deadlineMs) return yield* timeIsOver()
      const { command } = commitCommand(codec, [{ key: txn.primary }], txn, commitTs)
      const { error } = (yield* runner.runUntil(command, open.answerDeadlineMs)).reply.value
      if (error === undefined) return commitTs
      // A reader has pushed the lock's minimum commit timestamp above `commitTs`. ReefKV's stores allow only two such
      // pushes.
      if (error.commitTsExpired !== undefined) {
        if (!txn.checksReads || pushes <= pushesMax) continue
        open.call.contention.wasOvertaken = true
        return conflictAt(undefined, "was overtaken by readers while it checked its references")
      }
      if (!isLockNotFound(error)) {
        return yield* txn.hasLostAnswer ? undetermined(refusalOf(error)) : refusalOf(error)
      }
      if (txn.hasLostAnswer) yield* checkRecordsKept(parts, txn.primary, txn.startTs, deadlineMs)
      // The locks had expired, and another transaction has rolled this one back.
      return conflictAt(txn.primary, "lost its lock before the commit")
    }
  })

  /**
   * Returns a conflict if a transaction that only locked and read keys has lost its locks, which other transactions may
   * have removed between two reads. It is enough to check the primary key, because its lock is always removed first.
   */
  const lostLock = Effect.fnUntraced(function* (
    open: OpenTransaction,
    key: Uint8Array
  ): Effect.fn.Return<KvError | undefined, KvError> {
    const txn = open.writing(yield* open.timestamp, key)
    const ask = heartBeatCommand(codec, { ...txn, lockTtlMs: 0 })
    const { error } = (yield* runner.runUntil(ask, open.deadlineMs)).reply.value
    if (error === undefined) return undefined
    return error.txnNotFound === undefined ? yield* refusalOf(error) : conflictAt(txn.primary, "has lost its lock")
  })

  const prepared = Effect.fnUntraced(function* (
    open: OpenTransaction,
    mutations: ReadonlyArray<Mutation>
  ): Effect.fn.Return<Prewriting, KvError> {
    const { deadlineMs } = open
    yield* open.settleReads()
    if (stateOfAbility(parts.routing, "asyncCommit") === "unknown") {
      yield* Effect.mapError(learnAbility(parts.routing, "asyncCommit", deadlineMs), notCommitted)
    }
    // Use `startAt`, because a read that was not awaited can still set an older start timestamp in the meantime.
    const takenTs = open.isUnstarted ? yield* parts.timestamp(deadlineMs) : undefined
    const startTs = takenTs === undefined ? yield* open.timestamp : open.startAt(takenTs)
    const newTimestamp = (onlyRead?: OnlyRead): Effect.Effect<bigint | undefined, KvError> =>
      storesTakeTimestamp(open, mutations, onlyRead) ? Effect.undefined : parts.timestamp(deadlineMs)
    if (needsCheck(open)) {
      const onlyRead = readsForStore(open, mutations)
      const isOneRequest =
        onlyRead !== undefined && isSmall(mutations) && fitsOneRequest(parts.routing.cache, mutations)
      const checkTs = isOneRequest ? yield* newTimestamp(onlyRead) : startTs
      return withCheck(makePrewriting(open, mutations, startTs, checkTs), onlyRead, isOneRequest)
    }
    // A small transaction needs a fresh timestamp as the lower bound of its commit timestamp. That orders it after
    // every transaction that has committed since it began, so no reader sees this commit without those earlier ones.
    const newestTs = isSmall(mutations) ? (takenTs ?? (yield* newTimestamp())) : startTs
    return makePrewriting(open, mutations, startTs, newestTs)
  })

  const prewritten = (open: OpenTransaction, txn: Prewriting, progress: Progress, begun: Begun | undefined) => {
    const answer = begun?.answer
    return answer instanceof KvError ? Effect.fail(answer) : prewrite(open, txn, progress, answer)
  }

  const commit: Commit = Effect.fnUntraced(function* (open, sent) {
    const mutations = sent?.txn.mutations ?? open.writes.mutations()
    const [first] = mutations
    if (first === undefined) return undefined
    if (mutations.every(({ op }) => op === "lock")) {
      // A single locked read is consistent by itself, so it does not matter whether its lock was lost.
      const lost = mutations.length === 1 ? Effect.undefined : lostLock(open, first.key)
      const hasRead =
        open.recorded !== undefined ||
        (mayLoseLocks(open) && mutations.length > 1) ||
        (open.isolation === "serializable" && open.commitLimits.length > 0)
      return yield* Effect.ensuring(
        hasRead
          ? Effect.flatMap(staleView(open), (stale) => (stale === undefined ? lost : Effect.succeed(stale)))
          : lost,
        Effect.sync(() => open.unlock())
      )
    }
    if (sent === undefined && runner.nowMs() >= open.deadlineMs) {
      // Do not send a prewrite after the deadline. It would time out, and the caller could not know whether the
      // transaction committed.
      open.unlock()
      return yield* timeIsOver()
    }
    const claimed = sent === undefined ? keyOfRerun(open, mutations) : undefined
    if (claimed !== undefined) {
      return parts.reruns.conflictAt(claimed, () => conflictAt(claimed, "is in use by transactions that came earlier"))
    }
    const existing = open.writes.insertOfExisting()
    if (existing !== undefined) {
      const stale = yield* Effect.ensuring(
        staleView(open),
        Effect.sync(() => open.unlock())
      )
      return stale ?? (yield* existsAlready(existing.key))
    }
    if (!isSmall(mutations))
      open.prepareFor(
        mutations.length,
        mutations.reduce((sum, one) => sum + sizeOf(one), 0)
      )
    const unlock = () => Effect.sync(() => open.unlock())
    const planned = sent?.txn ?? (yield* Effect.onError(prepared(open, mutations), unlock))
    const begun =
      sent ??
      (fitsOnePhase(open, planned) ? yield* Effect.onError(prewriteInOnePhase(open, planned), unlock) : undefined)
    const txn = begun?.txn ?? planned
    const { isSmall: small, startTs } = txn
    // Send heartbeats, because prewriting many keys can outlast the locks' TTL.
    if (!small) open.startHeartBeats(startTs, txn.primary)
    const progress: Progress = { locked: new Set(), mayHaveAllLocks: false }
    const rollBack = (items: ReadonlyArray<KeyItem>): void => {
      open.unlock()
      finish(txn, items, (until) => parts.each(items, until, (some) => rollbackCommand(codec, some, startTs)))
    }
    const result = yield* Effect.result(prewritten(open, txn, progress, begun))
    const { commitTs, failure, hasLocks } = Result.getOrElse(result, failed)
    if (failure !== undefined) {
      // Do not roll back. A small transaction may have committed with its prewrite, and a rollback could remove the
      // locks that prove it.
      if (small && failure.reason === "undetermined") {
        open.stopHeartBeats()
        return yield* failure
      }
      const isInDoubt = small && (txn.hasLostAnswer || progress.mayHaveAllLocks)
      if (isInDoubt) {
        open.stopHeartBeats()
        const settledTs = yield* settleSmall(parts, txn, open.answerDeadlineMs)
        if (settledTs !== 0n) {
          commitInBackground(mutations, txn, settledTs)
          return undefined
        }
      }
      const isAnswered = Result.isSuccess(result)
      rollBack(isAnswered && !isInDoubt ? [...progress.locked] : mutations)
      // Run the function again with reads, so that a store that refuses all writes does not hide that the inserted key
      // exists.
      if (open.isPresuming && failure.reason === "refused") return mustRead()
      return isAnswered && failure.reason === "conflict" ? failure : yield* notCommitted(failure)
    }
    if (commitTs !== 0n) {
      open.stopHeartBeats()
      if (hasLocks) commitInBackground(mutations, txn, commitTs)
      return undefined
    }
    // If a prewrite's response was lost, first find out whether it committed. A store of another version may have
    // declined the retry although the first attempt had committed.
    const settled = small && txn.hasLostAnswer ? settleSmall(parts, txn, open.answerDeadlineMs) : Effect.succeed(0n)
    const committed = yield* Effect.ensuring(
      Effect.flatMap(settled, (ts) => (ts === 0n ? commitPrimary(txn, open) : Effect.succeed(ts))),
      Effect.sync(() => open.stopHeartBeats())
    ).pipe(
      Effect.mapError((error) => {
        // If no response was lost, the primary key is certainly not committed. Roll back, so that other transactions
        // need not wait for the locks.
        if (error.reason !== "undetermined" && !txn.hasLostAnswer) rollBack(mutations)
        return error
      })
    )
    if (typeof committed !== "bigint") {
      rollBack(mutations)
      return committed
    }
    // After a lost response, commit the primary key too, because `settleSmall` may have left it locked.
    commitInBackground(
      txn.hasLostAnswer ? mutations : mutations.filter(({ key }) => !equalBytes(key, txn.primary)),
      txn,
      committed
    )
    return undefined
  })

  // Protect the snapshot from garbage collection during the commit if reads must be validated, or on TiKV, where locks
  // do not hold back the safe point.
  return (open, begun) =>
    open.recorded === undefined && isKnownToHave(parts.routing, "protectedHistory")
      ? commit(open, begun)
      : open.holding(commit(open, begun))
}

/**
 * Recognizes the error TxnLockNotFound. TiKV 7.5 and 8.5 lack its field, and send only a text. Source: tikv
 * `storage/errors.rs`, `extract_key_error`.
 */
const isLockNotFound = ({ retryable, txnLockNotFound }: kvrpcpb.KeyError): boolean =>
  txnLockNotFound !== undefined || retryable.includes("(TxnLockNotFound {")

/**
 * Adds "nothing was written" to a request's error. Use it only when the transaction can no longer commit, which the
 * request itself cannot know.
 */
const notCommitted = (error: KvError): KvError => {
  const { cause, code, keyHex, message, reason } = error
  if (keyHex !== undefined || message.includes(nothingWritten)) return error
  return new KvError({ reason, code, message: `${message}${nothingWritten}`, cause })
}
