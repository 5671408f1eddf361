/**
 * Advances the cluster's safe point automatically when stores report (docs/internals/decisions/0031-garbage-collection.md). The
 * safe point is not advanced in these cases:
 *
 * - A client program has moved the safe point, or a TiDB is running. That program stays in charge of GC until the
 *   administrator sets the GC life time again.
 * - An earlier release created the cluster, and the administrator has not set the GC life time.
 * - A running store sends no GC reports, like TiKV. The reads of its clients would be unknown.
 */

import { type pdpb, physicalMsOf, type StoreId } from "@reefkv/wire"
import { Effect, Semaphore } from "effect"
import { isTombstone, livenessOf } from "../cluster/StoreInfo.ts"
import type { SchedulerError } from "../common/SchedulerError.ts"
import type { CollectionStatus, HeldBy } from "../contract/CollectionStatus.ts"
import type { EtcdService } from "../etcd/EtcdService.ts"
import { nameOf, prefixRequest } from "../etcd/KeyRange.ts"
import type { Parts } from "../state/Parts.ts"
import type { Tso } from "../time/Tso.ts"
import type { GcStateService } from "./GcState.ts"
import { automaticCommand, type GcRecords, type Mover, moverCommand } from "./gcRecords.ts"
import { Holders, hasOldVersions, isStep, lockOrders } from "./Holders.ts"
import { isFuture } from "./SafePoints.ts"
import { keyspacesEtcdPrefix, type Scopes } from "./Scopes.ts"

/** A running store whose last report is older than this holds back the safe point. */
const reportMsMax = 120_000
/**
 * The stores of a large cluster report less often, so that the scheduler receives at most this many ranges per
 * millisecond.
 */
const reportedRegionsPerMs = 10
export const reportIntervalMs = (regions: number): number =>
  Math.min(reportMsMax / 4, Math.floor(regions / reportedRegionsPerMs))
/** The time of a program's last move of the safe point is saved again when the saved time is older than this. */
const moverSaveMs = 3_600_000
/** Each TiDB server keeps keys under this prefix while it runs. */
const tidbPrefix = "/tidb/server/"

export const makeAutomaticGc = (parts: Parts, tso: Tso, etcd: EtcdService, scopes: Scopes, records: GcRecords) => {
  const { cluster, config, log } = parts
  const state = scopes.cluster
  const holders = new Holders()
  const reportedMs = new Map<StoreId, number>()
  const startedMs = parts.nowMs()
  const changing = Semaphore.makeUnsafe(1)
  let { foundedMs, mover } = records
  let lastFailure = ""

  const mode = (): CollectionStatus["mode"] => {
    if (mover !== undefined) return "program"
    if (config().gcMode === "off") return "off"
    return foundedMs !== undefined || config().gcMode === "on" ? "automatic" : "kept"
  }
  const isMoving = (): boolean => mode() === "automatic" && hasOldVersions(tso.nowMs(), foundedMs, config())
  const members = () => cluster.stores.filter((store) => !isTombstone(store))
  const silentStores = (): ReadonlyArray<StoreId> =>
    members()
      .filter((store) => livenessOf(store, parts.nowMs(), config()) === "alive")
      .map(({ meta }) => meta.id)
      .filter((id) => parts.nowMs() - (reportedMs.get(id) ?? Number.NEGATIVE_INFINITY) > reportMsMax)

  const limit = (): { readonly ts: bigint; readonly heldBy: HeldBy } => {
    const storeIds = silentStores()
    if (storeIds.length > 0) return { ts: 0n, heldBy: { kind: "stores", storeIds } }
    const { holder, ts } = holders.limit(tso.settledMs(), config())
    const barrier = state.lowestBarrier()
    if (barrier !== undefined && barrier.ts < ts) return { ts: barrier.ts, heldBy: { kind: "barrier", id: barrier.id } }
    if (holder.kind !== "range") return { ts, heldBy: holder }
    return { ts, heldBy: { kind: "region", regionId: cluster.regions.tree.find(holder.key)?.meta.id } }
  }

  const setMover = (next: Mover | undefined) =>
    Effect.map(log.write([moverCommand(next)], { sync: true }), () => {
      mover = next
    }).pipe(Effect.uninterruptible)

  const keysBelow = (prefix: string) => {
    const request = { ...prefixRequest(prefix), keysOnly: true }
    const found = Effect.catchTag(etcd.range(request), "EtcdRefusal", Effect.die)
    return Effect.map(found, ({ kvs }) => kvs.map((kv) => nameOf(kv.key)))
  }
  /**
   * True if a TiDB server runs that uses the cluster's safe point. TiDB is detected by its etcd keys, because it first
   * moves the safe point only some minutes after its start. Until then, automatic GC would ignore TiDB's own GC life
   * time.
   */
  const hasTidb = Effect.gen(function* () {
    if ((yield* keysBelow(tidbPrefix)).length > 0) return true
    return (yield* keysBelow(keyspacesEtcdPrefix)).some((key) => {
      const keyspaceId = Number.parseInt(key.slice(keyspacesEtcdPrefix.length), 10)
      return key.includes(tidbPrefix) && !scopes.all.has(keyspaceId)
    })
  })

  const advance = Effect.gen(function* () {
    const { ts } = limit()
    if (!isMoving() || !isStep(state.gcSafePoint(), ts, config())) return
    if (yield* hasTidb) yield* setMover({ name: "TiDB", unixMs: tso.nowMs() })
    else yield* state.advanceBoth(ts)
    lastFailure = ""
  }).pipe(
    // A failure is only logged. The next report retries, and the status shows a safe point that does not advance.
    Effect.catch(({ message }) => {
      const isNew = message !== lastFailure
      lastFailure = message
      return isNew ? Effect.logWarning(`the GC safe point could not be advanced: ${message}`) : Effect.void
    })
  )

  return {
    /** Called before the first store of a new cluster is written. */
    onFounding: Effect.gen(function* () {
      if (cluster.bootstrapped || foundedMs !== undefined) return
      const nowMs = tso.nowMs()
      yield* log.write([automaticCommand(nowMs)], { sync: false })
      foundedMs = nowMs
    }),

    onReport: Effect.fnUntraced(function* (storeId: StoreId, report: pdpb.GcReport): Effect.fn.Return<pdpb.GcOrders> {
      holders.note(report, tso.nowMs(), config(), tso.settledMs())
      reportedMs.set(storeId, parts.nowMs())
      yield* changing.withPermitsIfAvailable(1)(advance)
      const lifeTimeMs = mode() === "automatic" ? config().gcLifeTimeMs : 0
      return {
        intervalMs: reportIntervalMs(cluster.regions.size),
        safePoints: scopes.safePoints(),
        hasBackup: state.hasLogHold(),
        isImmediate: members().every(({ meta }) => reportedMs.has(meta.id)),
        ...(isMoving() ? lockOrders(tso.settledMs(), config()) : { lifeTimeMs, lockTs: 0n, rollbackTs: 0n })
      }
    }),

    /**
     * Called before a client moves a safe point to `ts`. A move of the cluster's safe point turns automatic GC off,
     * even if the safe point is already above `ts`.
     */
    beforeMove: (moved: GcStateService, ts: bigint): Effect.Effect<void, SchedulerError> =>
      changing.withPermit(
        Effect.suspend(() => {
          // A request with `ts` 0 only reads the safe point.
          if (moved !== state || ts === 0n || isFuture(ts, tso.physicalMs())) return Effect.void
          if (mover !== undefined && tso.nowMs() - mover.unixMs < moverSaveMs) return Effect.void
          return setMover({ name: mover?.name ?? "a client", unixMs: tso.nowMs() })
        })
      ),

    /** Resumes automatic GC, until a program moves the safe point again. */
    forgetMover: changing.withPermit(Effect.suspend(() => (mover === undefined ? Effect.void : setMover(undefined)))),

    status: (): CollectionStatus => ({
      mode: mode(),
      isUndecided: foundedMs === undefined && config().gcMode === "default",
      hasVersions: reportedMs.size > 0,
      safePoint: state.gcSafePoint(),
      ageMs: tso.nowMs() - Math.max(foundedMs ?? 0, physicalMsOf(state.gcSafePoint())),
      mover: mover && { name: mover.name, silentMs: tso.nowMs() - mover.unixMs },
      heldBy: mode() === "automatic" ? limit().heldBy : undefined,
      runningMs: parts.nowMs() - startedMs
    })
  }
}
