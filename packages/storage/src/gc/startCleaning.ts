/** Starts a store's background cleanup of old versions, old locks and expired raw values. */
import type { PendingCleanup } from "@reefkv/core"
import { Clock, Effect, type Scope } from "effect"
import { noOtherStores } from "../runner/OtherStores.ts"
import type { Runner, RunnerParts } from "../runner/Runner.ts"
import { ExpiredKeys } from "./ExpiredKeys.ts"
import { GarbageCollector } from "./GarbageCollector.ts"
import type { OldLocks } from "./OldLocks.ts"
import { Progress } from "./Progress.ts"
import { ResolvedRanges } from "./ResolvedRanges.ts"
import { SafePointRounds } from "./SafePointRounds.ts"

/** Counters of what this store has cleaned up as leader since its start. */
export interface Cleaned {
  readonly expiredKeys: number
  readonly versions: number
  /** The number of records that were read to find the deleted versions. */
  readonly searchedRecords: number
  /** The number of transactions whose old locks were resolved. A transaction counts once for each region. */
  readonly transactions: number
}

export const startCleaning = Effect.fnUntraced(function* (
  parts: RunnerParts,
  runner: Runner,
  locks: OldLocks
): Effect.fn.Return<
  { readonly cleaned: () => Cleaned; readonly pendingCleanup: () => PendingCleanup },
  never,
  Scope.Scope
> {
  const { clocks, config, others = noOtherStores, router, scheduler } = parts
  const { monotonicMs: nowMs, nowSeconds } = clocks
  const progressOf = (name: string) =>
    new Progress(name, config.cleanAtCloseMs > 0 ? parts.engine : undefined, nowSeconds)
  // A store of V1TTL has no transactions, and so no versions.
  const hasVersions = config.apiVersion !== "V1TTL"
  const hasExpiries = config.apiVersion !== "V1" && config.ttlCheckPollIntervalMs > 0
  const expired = new ExpiredKeys(router, runner, clocks, progressOf("expired"))
  const collector = new GarbageCollector(router, runner, progressOf("versions"), nowMs)
  const ranges = new ResolvedRanges(router, runner, others)
  const clock = yield* Clock.Clock
  const rounds = new SafePointRounds({ storeId: router.storeId, runner, scheduler, ranges, locks, collector, clock })

  // Finalizers run in reverse order, so this finalizer runs after the fibers below have ended.
  if (config.cleanAtCloseMs > 0) {
    yield* Effect.addFinalizer(
      Effect.fnUntraced(function* () {
        const endMs = nowMs() + config.cleanAtCloseMs
        if (hasExpiries) yield* expired.hurry(scheduler.timestamp, endMs - config.cleanAtCloseMs / 2)
        if (!hasVersions || collector.isDone) return
        yield* rounds.round()
        yield* collector.hurry(endMs)
      })
    )
  }
  if (hasVersions) {
    router.observe({ onSafePoints: (points) => runner.txnMemory.onSafePoints(points) })
    for (const work of [rounds.run(), rounds.resolveLocks(), collector.run("busy"), collector.run("quiet")]) {
      yield* Effect.forkScoped(Effect.tapDefect(work, (defect) => Effect.logError("collection has stopped", defect)))
    }
  }
  if (hasExpiries) yield* Effect.forkScoped(expired.run(scheduler.timestamp))
  const cleaned = () => ({
    expiredKeys: expired.deleted,
    versions: collector.deleted,
    searchedRecords: collector.searchedRecords,
    transactions: locks.resolved
  })
  const pendingCleanup = () => ({
    ...(hasVersions ? collector.pending() : { gcKeys: 0, gcRegions: 0 }),
    rawExpiryRegions: hasExpiries ? expired.dueRegions() : 0
  })
  return { cleaned, pendingCleanup }
})
