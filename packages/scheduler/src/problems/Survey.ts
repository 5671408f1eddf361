/** The input of `findProblems`, and the facts that its checks share. */
import type { BackupReport, StoreId } from "@reefkv/wire"
import type { RegionInfo } from "../cluster/RegionInfo.ts"
import { votersAmong } from "../cluster/replicaCounts.ts"
import { isOffline, type StoreInfo } from "../cluster/StoreInfo.ts"
import type { Change, Stall } from "../cluster/wanted.ts"
import type { SchedulerConfig } from "../config/SchedulerConfig.ts"
import type { CollectionStatus } from "../contract/CollectionStatus.ts"
import type { Liveness } from "../contract/SchedulerService.ts"
import { takesNoWrites } from "../health/Fault.ts"
import type { Notice } from "../health/Notices.ts"
import type { Verdict } from "../health/Verdict.ts"
import type { Named } from "./faultProblems.ts"
import { findRegionProblems } from "./regionProblems.ts"
import type { SpaceNow } from "./spaceProblems.ts"
import { adviceIfStalled, stallsBesideLosses } from "./stallProblems.ts"

export interface ClusterNow {
  readonly bootstrapped: boolean
  readonly isHalfRestored?: boolean
  readonly config: SchedulerConfig
  /** Monotonic milliseconds, as in `StoreInfo.heardMs`. */
  readonly nowMs: number
  /** How far the physical part of new timestamps is ahead of the wall clock; negative if it is behind. */
  readonly aheadOfClockMs?: number
  readonly gc?: CollectionStatus
  readonly backups?: ReadonlyArray<BackupReport>
  /** The names of the enabled keyspaces. They are needed only if there are backups. */
  readonly keyspaces?: ReadonlyArray<string>
  readonly stores: ReadonlyArray<StoreInfo>
  readonly livenessOf: (store: StoreInfo) => Liveness
  readonly regions: Iterable<RegionInfo>
  readonly verdict?: Verdict
  /**
   * The changes that make no progress, as the checkers and balancers report them. If absent, no change counts as
   * stalled.
   */
  readonly stalls?: ReadonlyArray<Stall>
  readonly mayLead?: SpaceNow["mayLead"]
  readonly reliefOf?: SpaceNow["reliefOf"]
  /**
   * The name and notices of a standalone scheduler. Absent in a scheduler group, which reports the notices of its
   * members itself.
   */
  readonly scheduler?: (Named & { readonly notices: ReadonlyArray<Notice> }) | undefined
  /** This scheduler, also in a group. Its common names are compared with those of the stores. */
  readonly leader?: ClusterNow["scheduler"]
}

export interface Survey extends Pick<ClusterNow, "config" | "livenessOf" | "nowMs"> {
  /** The stores, without tombstones. */
  readonly members: ReadonlyArray<StoreInfo>
  /** The members that are not being removed. */
  readonly staying: ReadonlyArray<StoreInfo>
  readonly regions: ReturnType<typeof findRegionProblems>
  readonly space: SpaceNow
  readonly isOutOfService: (id: StoreId) => boolean
  /**
   * Returns `advice`, which promises that the scheduler makes the change by itself. If scheduling is halted or the
   * change is stalled, returns advice about that instead.
   */
  readonly unlessHeldUp: (change: Change, advice: string, storeId?: StoreId) => string
  readonly metaOf: (id: StoreId) => StoreInfo["meta"] | undefined
}

export const surveyOf = (now: ClusterNow, members: ReadonlyArray<StoreInfo>): Survey => {
  const { config, livenessOf, nowMs } = now
  const staying = members.filter((store) => !isOffline(store))
  const replicasWanted = Math.min(config.maxReplicas, Math.max(1, staying.length))
  const allRegions = [...now.regions]
  const isOutOfService = (id: StoreId): boolean => takesNoWrites(now.verdict?.faultOf(id))
  const serviceOf = (store: StoreInfo): Liveness => (isOutOfService(store.meta.id) ? "disconnected" : livenessOf(store))
  const servesDespiteFault = (id: StoreId): boolean => now.verdict?.servesDespiteFault(id) === true
  const wanted = { replicas: replicasWanted, voters: votersAmong(replicasWanted) }
  const regions = findRegionProblems(allRegions, now.stores, serviceOf, wanted, servesDespiteFault)
  const stalls = stallsBesideLosses(now.stalls ?? [], regions.beyondRepair)
  const unlessHeldUp = (change: Change, advice: string, storeId?: StoreId): string =>
    config.haltScheduling
      ? "Scheduling is halted, so no replica is replaced."
      : (adviceIfStalled(stalls, config, change, storeId) ?? advice)
  const metaOf = (id: StoreId) => members.find(({ meta }) => meta.id === id)?.meta
  const space: SpaceNow = {
    config,
    regions: allRegions,
    stalls,
    mayLead: now.mayLead ?? ((_, id) => members.some((store) => store.meta.id === id && serviceOf(store) === "alive")),
    reliefOf: now.reliefOf ?? (() => undefined)
  }
  return { config, livenessOf, nowMs, members, staying, regions, space, isOutOfService, unlessHeldUp, metaOf }
}
