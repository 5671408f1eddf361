/**
 * Lets the transactions of one client that scan a range and write into it commit one at a time. The first that loses
 * queues its rerun, and the others then give way to that rerun without a request (beforePrewrite.ts). This needs no
 * help from the stores, so it also works across regions and on TiKV.
 */
import { Effect } from "effect"
import type { Mutation } from "../buffer/Mutation.ts"
import { QueueWait } from "../locks/QueueWait.ts"
import { changedScans } from "./beforePrewrite.ts"
import type { CommittingTxn } from "./CommittingTxn.ts"

/** Runs `commit` after this client's earlier commits in the same ranges have their outcome, or wait for a lock. */
export const inRangeTurn = <A, E>(
  txn: CommittingTxn,
  mutations: ReadonlyArray<Mutation>,
  commit: Effect.Effect<A, E>
): Effect.Effect<A, E> => {
  // An earlier commit may be waiting for a lock of this transaction, or of the one around it.
  const starts = txn.holdsLocks || txn.hasTwoTimestamps || txn.call.nesting.isInner ? [] : changedScans(txn, mutations)
  if (starts.length === 0) return commit
  const { call, parts } = txn
  const wait = new QueueWait(parts, parts.commits, () => starts)
  txn.rangeTurn = wait
  const inTurn = Effect.ensuring(
    commit,
    Effect.sync(() => wait.leave())
  )
  const { awaitedIndex } = wait.position
  if (awaitedIndex === undefined) return inTurn
  const start = starts[awaitedIndex] as Uint8Array
  txn.crowded = start
  const sinceMs = parts.routing.runner.nowMs()
  const turn = Effect.callback<void>((resume) =>
    wait.whenReady(txn.deadlineMs, () => {
      call.contention.onWaited(start, parts.routing.runner.nowMs() - sinceMs)
      // Yield, so that a predecessor that has lost queues its rerun first.
      resume(Effect.yieldNow)
    })
  )
  return Effect.andThen(turn, inTurn)
}
