/**
 * The rules for safe points, which the scheduler of a cluster and the scheduler of an embedded store share. An embedded
 * store loads this file at its start, so the file must not import etcd, keyspaces or the cluster's state.
 *
 * - No transaction may start or read below the txn safe point.
 * - Versions that are visible only to reads below the GC safe point may be deleted. Raising the GC safe point therefore
 *   raises the txn safe point too.
 * - Neither safe point ever decreases.
 */
import { physicalMsOf } from "@reefkv/wire"
import { Effect } from "effect"
import { later } from "../common/later.ts"
import { type SchedulerError, schedulerError } from "../common/SchedulerError.ts"
import type { Persisted } from "../records/persist.ts"

/** How far a safe point may be ahead of the newest timestamp, because some clients compute it from their own clock. */
const aheadMsMax = 60_000

/**
 * True if `ts` is more than `aheadMsMax` in the future. `physicalMs` is the physical part of a timestamp that is
 * allocated now.
 */
export const isFuture = (ts: bigint, physicalMs: number): boolean => physicalMsOf(ts) - physicalMs > aheadMsMax

/**
 * Fails if `ts` is in the future. Safe points never decrease, so a safe point in the future would stop all transactions
 * until that time.
 */
export const refuseFuture = (ts: bigint, physicalMs: number): Effect.Effect<void, SchedulerError> => {
  if (!isFuture(ts, physicalMs)) return Effect.void
  const seconds = Math.round((physicalMsOf(ts) - physicalMs) / 1_000)
  const message = `the safe point ${ts} is in the future, by ${seconds} s: no transaction could begin until then`
  return Effect.fail(schedulerError("refused", message))
}

export type SafePointTarget = { readonly gc: bigint } | { readonly txn: bigint }

export class SafePoints {
  gc: bigint
  txn: bigint

  constructor(persisted: Pick<Persisted, "gcSafePoint" | "txnSafePoint">) {
    this.gc = persisted.gcSafePoint
    this.txn = persisted.txnSafePoint
  }

  /**
   * Writes the raised safe points with `write`, and then sets them in memory. The caller runs one change at a time.
   * This is not interruptible: if the values in memory lagged behind those on disk, the next change could write a lower
   * safe point.
   */
  raise<A, E>(
    target: SafePointTarget,
    write: (next: Pick<SafePoints, "gc" | "txn">) => Effect.Effect<A, E>
  ): Effect.Effect<A, E> {
    return Effect.suspend(() => {
      const { gc, txn } = "gc" in target ? { gc: target.gc, txn: target.gc } : { gc: 0n, txn: target.txn }
      const next = { gc: later(gc, this.gc), txn: later(txn, this.txn) }
      return Effect.tap(write(next), () => Effect.sync(() => Object.assign(this, next)))
    }).pipe(Effect.uninterruptible)
  }
}
