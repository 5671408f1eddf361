/** The cases in which a commit ends without a prewrite. Only the body's pessimistic locks must then be removed. */
import { Effect } from "effect"
import type { KvError } from "../../contract/KvError.ts"
import type { Mutation } from "../buffer/Mutation.ts"
import { isLastAttempt } from "../call/Call.ts"
import { conflictAt, existsAlready, refusalOf } from "../contract/txnErrors.ts"
import { heartBeatCommand } from "../requests/commands.ts"
import type { CommittingTxn } from "./CommittingTxn.ts"
import { staleView, staleViewOfFailure } from "./commitConditions.ts"
import { committed, conflict, failed, type Outcome, timeIsOver } from "./Outcome.ts"

/**
 * A commit with more keys than this does not check whether reruns are queued for them. The check would cost more than
 * overtaking a rerun, which then takes a lock in the store.
 */
const checkedKeysMax = 256

/** Returns the outcome of a transaction that needs no prewrite or must not send one, and otherwise undefined. */
export const endWithoutPrewrite = (
  txn: CommittingTxn,
  mutations: ReadonlyArray<Mutation>,
  isPrewriteSent: boolean
): Effect.Effect<Outcome, KvError> | undefined => {
  if (mutations.length === 0) return Effect.succeed(committed)
  if (mutations.every(({ op }) => op === "lock")) return thenUnlock(txn, commitLocksOnly(txn, mutations))
  const obstacle = isPrewriteSent ? undefined : obstacleTo(txn, mutations, txn.parts.routing.runner.nowMs())
  if (obstacle?.type === "DeadlinePassed") return thenUnlock(txn, Effect.succeed(failed(timeIsOver())))
  if (obstacle?.type === "RerunQueued") {
    const { key } = obstacle
    const error = () => conflictAt(key, "is in use by transactions that came earlier")
    return Effect.succeed(conflict(txn.parts.reruns.conflictAt(key, error)))
  }
  const existing = txn.writes.insertOfExisting()
  return existing && failAsExisting(txn, existing.key)
}

const failAsExisting = (txn: CommittingTxn, key: Uint8Array): Effect.Effect<Outcome, KvError> =>
  Effect.map(thenUnlock(txn, staleViewOfFailure(txn)), (stale) => stale ?? failed(existsAlready(key)))

type Obstacle = { readonly type: "DeadlinePassed" } | { readonly type: "RerunQueued"; readonly key: Uint8Array }

/** Returns the reason why no prewrite may be sent now, if there is one. */
export const obstacleTo = (
  txn: CommittingTxn,
  mutations: ReadonlyArray<Mutation>,
  nowMs: number
): Obstacle | undefined => {
  // A prewrite after the deadline would time out, and the caller could not know whether the transaction committed.
  if (nowMs >= txn.deadlineMs) return { type: "DeadlinePassed" }
  const key = keyOfRerun(txn, mutations)
  return key === undefined ? undefined : { type: "RerunQueued", key }
}

/**
 * Returns a key for which a rerun of this client is queued, or probably one of another client, if the commit should give
 * way to that rerun instead of overtaking it.
 */
const keyOfRerun = (txn: CommittingTxn, mutations: ReadonlyArray<Mutation>): Uint8Array | undefined => {
  const { reruns, routing } = txn.parts
  if ((reruns.isEmpty && reruns.busyRanges.isEmpty) || mutations.length > checkedKeysMax) return undefined
  const key =
    reruns.claimedOf(mutations) ??
    changedScans(txn, mutations).find((start) => reruns.isWanted(start, routing.runner.nowMs()))
  if (key === undefined || txn.rerunLock !== undefined || txn.holdsLocks) return undefined
  return isLastAttempt(txn.call) || txn.call.nesting.isInner ? undefined : key
}

/**
 * Returns the start of each scan into whose range the transaction writes. Of two transactions that have such a scan in
 * common, usually only one can commit.
 */
export const changedScans = (
  { recorded }: CommittingTxn,
  mutations: ReadonlyArray<Mutation>
): ReadonlyArray<Uint8Array> =>
  recorded === undefined || mutations.length > checkedKeysMax ? [] : recorded.readSet.scansWith(mutations)

/** Removes the body's locks after `work`, however that ends. */
export const thenUnlock = <A, E>(txn: CommittingTxn, work: Effect.Effect<A, E>): Effect.Effect<A, E> =>
  Effect.ensuring(
    work,
    Effect.sync(() => txn.unlock())
  )

/** Ends a transaction that has only locked and read keys. It succeeds if what it has seen was consistent. */
const commitLocksOnly = (txn: CommittingTxn, locks: ReadonlyArray<Mutation>): Effect.Effect<Outcome, KvError> => {
  // A single locked read is consistent by itself, so it does not matter whether its lock was lost.
  const stillLocked = locks.length === 1 ? Effect.succeed(committed) : checkPrimaryLock(txn, (locks[0] as Mutation).key)
  return Effect.flatMap(staleView(txn), (stale) => (stale === undefined ? stillLocked : Effect.succeed(stale)))
}

/**
 * Returns a conflict if the transaction has lost its locks, which other transactions may have removed between two
 * reads. It is enough to check the primary key, because its lock is always removed first.
 */
const checkPrimaryLock = Effect.fnUntraced(function* (
  txn: CommittingTxn,
  firstKey: Uint8Array
): Effect.fn.Return<Outcome, KvError> {
  const { codec, runner } = txn.parts.routing
  const writing = txn.writing(yield* txn.timestamp, firstKey)
  const ask = heartBeatCommand(codec, { ...writing, lockTtlMs: 0 })
  const { error } = (yield* runner.runUntil(ask, txn.deadlineMs)).reply.value
  if (error === undefined) return committed
  if (error.txnNotFound === undefined) return yield* refusalOf(error)
  return conflict(conflictAt(writing.primary, "has lost its lock"))
})
