/**
 * Step 2 of the commit: locks every written key, with its new value. Each round sends all keys to their regions. If a
 * round meets locks of other transactions, the prewrite resolves them or waits, and sends another round. A store
 * accepts the repeated prewrite of a key, so no round needs to leave keys out.
 */
import type { kvrpcpb } from "@reefkv/wire"
import { Effect } from "effect"
import type { KvError } from "../../contract/KvError.ts"
import { conflictAt, existsAlready, isAboutRequest, mustRead, refusalOf, reservedKeyOf } from "../contract/txnErrors.ts"
import { LockWait } from "../locks/LockWait.ts"
import type { CommitPlan } from "./CommitPlan.ts"
import type { CommittingTxn } from "./CommittingTxn.ts"
import { prewriteCommand } from "./commitCommands.ts"
import { checkDoubtedReads } from "./doubtedReads.ts"
import { type CommitDecision, type Conflict, timeIsOver } from "./Outcome.ts"
import {
  type FirstRound,
  type NeedsSecondPhase,
  type PrewriteFailure,
  PrewriteRound,
  type Progress
} from "./PrewriteRound.ts"
import { lockLate, mustGiveWay } from "./prewriteConflicts.ts"
import { mayHaveWritten } from "./settle.ts"
import { withoutStoreTimestamp } from "./storeTimestamp.ts"

export type PrewriteResult = CommitDecision | NeedsSecondPhase | PrewriteFailure

const refused = (error: KvError): PrewriteFailure => ({ type: "Refused", error })
const brokenOff = (error: KvError): Effect.Effect<PrewriteFailure> => Effect.succeed({ type: "BrokenOff", error })

export const prewrite = (
  txn: CommittingTxn,
  plan: CommitPlan,
  progress: Progress,
  first: FirstRound | undefined
): Effect.Effect<PrewriteResult> => {
  // Send heartbeats, because prewriting many keys can outlast the locks' TTL.
  if (!plan.mayCommitInPrewrite) txn.startHeartBeats(plan.startTs, plan.primary)
  if (first?.type === "Unanswered") return brokenOff(first.error)
  return Effect.catch(runRounds(txn, plan, progress, first?.round), brokenOff)
}

const runRounds = Effect.fnUntraced(function* (
  txn: CommittingTxn,
  plan: CommitPlan,
  progress: Progress,
  first: PrewriteRound | undefined
): Effect.fn.Return<PrewriteResult, KvError> {
  const wait = new LockWait(txn.parts, txn.clearLocks, txn.call)
  let changed: Conflict | undefined
  for (let round = first; ; round = undefined) {
    if (round === undefined) {
      const obstacle = yield* checkBeforeRound(txn, plan)
      if (obstacle !== undefined) return obstacle
      progress.mayHaveAllLocks = progress.accepted.size > 0
      round = new PrewriteRound()
      yield* sendRound(txn, plan, round)
    }
    if (round.isComplete(plan)) return round.result()
    for (const one of round.accepted) progress.accepted.add(one)
    progress.mayHaveAllLocks = progress.accepted.size === plan.mutations.length
    if (round.lacksTimestamp) {
      // The scheduler may have been replaced by one whose timestamps are below the spare.
      if (plan.isAtSpare) return refused(mustRead())
      const replanned = withoutStoreTimestamp(txn, plan, mayHaveWritten(plan, progress))
      const failure = yield* Effect.match(replanned, { onSuccess: () => undefined, onFailure: refused })
      if (failure !== undefined) return failure
    }
    if (round.doubtsReads) {
      // Only a doubt after the change was found proves that no copy of the request commits (doubtedReads.ts).
      progress.hasOpenDoubt = changed === undefined
      if (changed !== undefined) return refused(changed.error)
      changed = yield* checkDoubtedReads(txn, plan)
    }
    const failure = yield* handleRefusals(txn, plan, progress, round, wait)
    if (failure !== undefined) return failure
  }
})

/** Stops the prewrite if the deadline has passed. Fails if the snapshot may have been garbage-collected. */
const checkBeforeRound = (
  txn: CommittingTxn,
  plan: CommitPlan
): Effect.Effect<PrewriteFailure | undefined, KvError> => {
  if (txn.parts.routing.runner.nowMs() >= txn.deadlineMs) return Effect.succeed(refused(timeIsOver()))
  return Effect.matchEffect(txn.checkKept(plan.startTs), {
    onSuccess: () => Effect.undefined,
    // Garbage collection removes the transaction's pessimistic locks. Report that as a conflict, as a store would.
    onFailure: (error) =>
      error.code === "history-collected" && plan.forUpdateTs !== undefined
        ? Effect.succeed(refused(conflictAt(plan.primary, "has lost its lock to a garbage collection")))
        : Effect.fail(error)
  })
}

const sendRound = (txn: CommittingTxn, plan: CommitPlan, round: PrewriteRound): Effect.Effect<void, KvError> => {
  const sentMs = txn.parts.routing.runner.nowMs()
  return txn.parts.each(
    plan.mutations,
    // A request that can commit gets time for its reply even after the deadline, or its outcome would be unknown.
    plan.mayCommitInPrewrite ? txn.answerDeadlineMs : txn.deadlineMs,
    (group) => prewriteCommand(txn.parts.routing.codec, group, plan),
    ({ value }, taken) => {
      txn.parts.spares.add(value.spareTs, sentMs)
      return void round.onReply(value, taken)
    }
  )
}

/** Handles the stores' refusals in a round. Returns undefined when the next round may be sent. */
const handleRefusals = Effect.fnUntraced(function* (
  txn: CommittingTxn,
  plan: CommitPlan,
  progress: Progress,
  round: PrewriteRound,
  wait: LockWait
): Effect.fn.Return<PrewriteFailure | undefined, KvError> {
  if (round.refused.length === 0) return undefined
  if (txn.isPresuming) return refused(mustRead())
  const giveWay = (locks: ReadonlyArray<kvrpcpb.LockInfo>, isConfirmed: boolean): KvError | undefined => {
    const blocksOthers = mayHaveWritten(plan, progress) || plan.forUpdateTs !== undefined
    const lock = locks.find((one) =>
      mustGiveWay(txn, plan, one, { blocksOthers, isConfirmed, pausedMs: wait.pausedMs })
    )
    if (lock === undefined) return undefined
    const reservedKey = reservedKeyOf(txn.parts.routing.codec, lock)
    if (reservedKey !== undefined) return txn.lostToReservation(lock, reservedKey)
    const holder = lock.lockVersion > plan.startTs ? "a newer" : "another"
    return txn.lostTo(
      lock.lockVersion,
      txn.parts.routing.codec.decodeKey(lock.key),
      `is locked by ${holder} transaction`
    )
  }
  const errors: Array<kvrpcpb.KeyError> = []
  for (const one of round.refused)
    errors.push(...(plan.guards === undefined ? one.errors : yield* lockLate(txn, plan, one)))
  const locks = errors.flatMap((error) => error.locked ?? [])
  const final =
    errors.map((error) => finalErrorOf(txn, plan, error)).find((one) => one !== undefined) ?? giveWay(locks, false)
  if (final !== undefined) return refused(final)
  const held = yield* wait.heldOf(locks)
  if (held === undefined) return undefined
  const gaveWay = giveWay([held], true)
  if (gaveWay !== undefined) return refused(gaveWay)
  txn.startHeartBeats(plan.startTs, plan.primary)
  // The commits behind this one may not need the key, and the lock's holder may be waiting for one of them.
  txn.rangeTurn?.leave()
  yield* wait.pass(held)
  return undefined
})

/** Returns the error that ends the prewrite, or undefined if the key is merely locked and a retry may succeed. */
const finalErrorOf = (txn: CommittingTxn, plan: CommitPlan, error: kvrpcpb.KeyError): KvError | undefined => {
  const { codec } = txn.parts.routing
  const { abort, alreadyExist, assertionFailed, conflict, locked } = error
  if (conflict !== undefined) {
    txn.call.contention.winnerCommitTs = conflict.conflictCommitTs || undefined
    return txn.lostTo(conflict.conflictTs, codec.decodeKey(conflict.key), "was changed by another transaction")
  }
  const existing = alreadyExist ?? assertionFailed
  if (existing !== undefined) return existsAlready(codec.decodeKey(existing.key))
  if (locked !== undefined) return undefined
  // The store accepted this transaction's pessimistic locks earlier, so an abort now means that they were lost.
  if (abort !== "" && plan.forUpdateTs !== undefined && !isAboutRequest(error))
    return conflictAt(undefined, `has lost its locks: ${abort}`)
  return refusalOf(error)
}
