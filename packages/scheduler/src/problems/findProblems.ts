/**
 * What is wrong with the cluster now, and what to do next, for the dashboard and control tools. A pure function of the
 * known stores and regions. An empty result means that all is well.
 */

import { isSalvageable } from "@reefkv/engine/internal"
import type { RegionId, StoreId } from "@reefkv/wire"
import { type BackupReport, findBackupProblem } from "@reefkv/wire/internal/backupReport"
import { isExtra } from "../cluster/extras.ts"
import type { RegionInfo } from "../cluster/RegionInfo.ts"
import { votersAmong } from "../cluster/replicaCounts.ts"
import { isOffline, isTombstone, type StoreInfo } from "../cluster/StoreInfo.ts"
import type { Change, Stall } from "../cluster/wanted.ts"
import { count, duration, listOf } from "../common/words.ts"
import type { SchedulerConfig } from "../config/SchedulerConfig.ts"
import type { CollectionStatus } from "../contract/CollectionStatus.ts"
import { type Problem, type ProblemKind, problemSeverities } from "../contract/Problem.ts"
import type { Liveness } from "../contract/SchedulerService.ts"
import { takesNoWrites } from "../health/Fault.ts"
import type { Notice } from "../health/Notices.ts"
import type { Verdict } from "../health/Verdict.ts"
import { gapAdvice, gapText, notableGapMs } from "../time/gap.ts"
import { type Named, noticeProblems } from "./faultProblems.ts"
import { foldProblems } from "./foldProblems.ts"
import { findGcProblem } from "./gcProblems.ts"
import { findLocationProblems } from "./locationProblems.ts"
import { findRegionProblems } from "./regionProblems.ts"
import { findFullDisks, findLowSpace, type SpaceNow } from "./spaceProblems.ts"
import { adviceIfStalled, findStallProblems, stallsBesideLosses } from "./stallProblems.ts"
import { findStoreFaults, machineOf } from "./storeFaults.ts"

export interface ClusterNow {
  readonly bootstrapped: boolean
  readonly isHalfRestored?: boolean
  readonly config: SchedulerConfig
  /** Monotonic milliseconds, as in `StoreInfo.heardMs`. */
  readonly nowMs: number
  /** How far the time of the timestamps is ahead of the wall clock; negative if it is behind. */
  readonly aheadOfClockMs?: number
  readonly gc?: CollectionStatus
  readonly backups?: ReadonlyArray<BackupReport>
  readonly stores: ReadonlyArray<StoreInfo>
  readonly livenessOf: (store: StoreInfo) => Liveness
  readonly regions: Iterable<RegionInfo>
  readonly verdict?: Verdict
  /** What the checkers and balancers know. Without it, each change counts as making progress. */
  readonly stalls?: ReadonlyArray<Stall>
  readonly mayLead?: SpaceNow["mayLead"]
  readonly reliefOf?: SpaceNow["reliefOf"]
  /** The name and notices of a scheduler that runs alone. A group reports those of its members itself. */
  readonly scheduler?: (Named & { readonly notices: ReadonlyArray<Notice> }) | undefined
}

export const findProblems = (now: ClusterNow): ReadonlyArray<Problem> => {
  const { config, livenessOf, nowMs } = now
  const found: Array<Problem> = []
  const add = (
    kind: ProblemKind,
    text: string,
    advice: string,
    of: {
      readonly count?: number
      readonly machine?: string
      readonly severity?: Problem["severity"]
      readonly storeIds?: ReadonlyArray<StoreId>
      readonly regionIds?: ReadonlyArray<RegionId>
    } = {}
  ) => {
    const { count = 1, machine, regionIds = [], severity = problemSeverities[kind], storeIds = [] } = of
    found.push({ kind, severity, count, text, advice, storeIds, regionIds, ...(machine !== undefined && { machine }) })
  }

  const members = now.stores.filter((store) => !isTombstone(store))
  if (!now.bootstrapped || members.length === 0) {
    add("no-store", "no store has joined", "Start a store, with this scheduler's address in `pd.endpoints`.")
    return found
  }
  const staying = members.filter((store) => !isOffline(store))
  const replicasWanted = Math.min(config.maxReplicas, Math.max(1, staying.length))
  const allRegions = [...now.regions]
  const isOutOfService = (id: StoreId): boolean => takesNoWrites(now.verdict?.faultOf(id))
  const serviceOf = (store: StoreInfo): Liveness => (isOutOfService(store.meta.id) ? "disconnected" : livenessOf(store))
  const isHeardByPeers = (id: StoreId): boolean => {
    const fault = now.verdict?.faultOf(id)
    return fault?.kind === "unreachable" && fault.direction === "scheduler"
  }
  const wanted = { replicas: replicasWanted, voters: votersAmong(replicasWanted) }
  const regions = findRegionProblems(allRegions, now.stores, serviceOf, wanted, isHeardByPeers)
  const stalls = stallsBesideLosses(now.stalls ?? [], regions.beyondRepair)
  /** Replaces advice that says that the scheduler makes the change by itself. */
  const unlessHeldUp = (change: Change, advice: string, storeId?: StoreId): string =>
    config.haltScheduling
      ? "Scheduling is halted, so no replica is replaced."
      : (adviceIfStalled(stalls, config, change, storeId) ?? advice)
  const metaOf = (id: StoreId) => members.find(({ meta }) => meta.id === id)?.meta
  const addressOf = (id: StoreId): string => {
    const store = members.find(({ meta }) => meta.id === id)
    return store === undefined ? `store ${id}` : `store ${id} (${store.meta.address})`
  }

  const { noQuorum } = regions
  if (noQuorum.total > 0) {
    const silent = noQuorum.stores.filter((id) => {
      const store = members.find(({ meta }) => meta.id === id)
      return store === undefined ? regions.unknownStores.has(id) : livenessOf(store) !== "alive"
    })
    const inMemory = silent.filter((id) => metaOf(id)?.isVolatile === true)
    const onDisk = silent.filter((id) => !inMemory.includes(id))
    const steps = [
      ...(onDisk.length > 0 ? [`Start ${listOf(onDisk.map(addressOf))} again, with the same data directory.`] : []),
      ...(inMemory.length > 0
        ? [
            `The data of ${listOf(inMemory.map(addressOf))} is in memory, so a restart does not bring it back. If such a store still runs, check the network to it.`
          ]
        : [])
    ]
    add(
      "no-quorum",
      `${count(noQuorum, "region has", "regions have")} no quorum: reads and writes of these keys wait`,
      silent.length > 0
        ? `${steps.join(" ")} If they are lost for good: docs/guide/recovery.md, "Go on without a quorum".`
        : noQuorum.stores.some(isOutOfService)
          ? `Repair ${listOf(noQuorum.stores.filter(isOutOfService).map(addressOf))}: see the next lines.`
          : 'Too many of their replicas are damaged or on removed stores. Restore them from a backup. If one replica is intact, you can continue with it instead: docs/guide/recovery.md, "Go on without a quorum".',
      { count: noQuorum.total, storeIds: noQuorum.stores, regionIds: noQuorum.regionIds }
    )
  }
  if (now.isHalfRestored === true) {
    add(
      "half-restored",
      "a restore is not finished: a part of the data is missing",
      "Keep applications away until it ends. If it was interrupted, run it again."
    )
  }
  const space: SpaceNow = {
    config,
    regions: allRegions,
    stalls,
    mayLead: now.mayLead ?? ((_, id) => members.some((store) => store.meta.id === id && serviceOf(store) === "alive")),
    reliefOf: now.reliefOf ?? (() => undefined)
  }
  found.push(...findFullDisks(members, space))
  for (const store of members) {
    const liveness = livenessOf(store)
    if (liveness === "alive") {
      // Otherwise a script that restarts one store after the other would go on before this one counts as silent.
      if (store.stats?.isStopping === true) {
        const advice = store.meta.isVolatile
          ? "Its data is in memory. Start a new store at its address, and wait until that has its replicas before you stop another machine."
          : "Start it again before you stop another machine."
        add("silent-store", `store ${store.meta.id} is stopping`, advice, {
          storeIds: [store.meta.id],
          machine: machineOf(store)
        })
      }
      continue
    }
    const silentMs = nowMs - store.heardMs + store.silentBeforeMs
    const others = staying.filter((other) => other !== store && livenessOf(other) === "alive").length
    const outlook =
      others < config.maxReplicas && !isOffline(store)
        ? "Its replicas stay where they are, because no other store is free for them."
        : unlessHeldUp(
            isOffline(store) ? "removal" : "replacement",
            whatHappens(store, liveness, config, silentMs),
            store.meta.id
          )
    add(
      "silent-store",
      `store ${store.meta.id} has sent no heartbeat for ${duration(silentMs)}`,
      `${silenceAdvice(store, noQuorum.stores.includes(store.meta.id))} ${outlook}`,
      { storeIds: [store.meta.id], machine: machineOf(store) }
    )
  }
  for (const id of regions.unknownStores) {
    add(
      "silent-store",
      `store ${id} has replicas, but has not joined this scheduler`,
      `Start it with its data directory. If it is lost, \`ctl remove-store ${id} --lost\` lets other stores replace its replicas.`,
      { storeIds: [id] }
    )
  }
  const { scheduler, verdict } = now
  if (verdict !== undefined) found.push(...findStoreFaults(members, verdict, scheduler))
  if (scheduler !== undefined) found.push(...noticeProblems(scheduler, scheduler.notices))
  const { damaged, damagedAlone, down, forgotten, missing, unreported } = regions
  if (damagedAlone.total > 0) {
    add(
      "damaged-replica",
      `${count(damagedAlone, "region has", "regions have")} damaged data on ${listOf(damagedAlone.stores.map((id) => `store ${id}`))}, and no other voter: calls that need this data fail or return wrong results`,
      damagedAlone.stores.every((id) => isSalvageable(metaOf(id)?.engine))
        ? "Keep the store's directory. Restore a backup, or stop the store and copy what is readable with `reefkv ctl --data DIR salvage NEW_DIR`."
        : "Restore a backup. If the store has a directory, keep it.",
      {
        severity: "critical",
        count: damagedAlone.total,
        storeIds: damagedAlone.stores,
        regionIds: damagedAlone.regionIds
      }
    )
  }
  if (damaged.total > 0) {
    add(
      "damaged-replica",
      `${count(damaged, "region has", "regions have")} a damaged replica on ${listOf(damaged.stores.map((id) => `store ${id}`))}`,
      `${unlessHeldUp("repair", "The scheduler replaces them from the other replicas, if their region still has a quorum.")} Check the disk: damage is often the first sign of a failure.`,
      { count: damaged.total, storeIds: damaged.stores, regionIds: damaged.regionIds }
    )
  }
  if (forgotten.total > 0) {
    add(
      "older-copy",
      `${count(forgotten, "region has", "regions have")} a halted replica on ${listOf(forgotten.stores.map((id) => `store ${id}`))}: the data directory is an older copy`,
      `${unlessHeldUp("repair", "The scheduler replaces them from the other replicas.")} Keep the other stores running until then.`,
      { count: forgotten.total, storeIds: forgotten.stores, regionIds: forgotten.regionIds }
    )
  }
  const alive = members.filter((store) => livenessOf(store) === "alive")
  for (const [address, sharing] of Map.groupBy(alive, ({ meta }) => meta.address)) {
    if (sharing.length === 1) continue
    const storeIds = sharing.map(({ meta }) => meta.id)
    add(
      "shared-address",
      `${listOf(storeIds.map((id) => `store ${id}`))} have the same address, ${address}`,
      "Start each with a `server.advertise-addr` of its own.",
      { count: storeIds.length, storeIds }
    )
  }
  if (down.total > 0) {
    add(
      "down-replica",
      `${count(down, "region has", "regions have")} a replica that does not answer`,
      "They still serve requests, but may stop if another store fails.",
      { count: down.total, storeIds: down.stores, regionIds: down.regionIds }
    )
  }
  if (staying.length < config.maxReplicas) {
    const more = config.maxReplicas - staying.length
    add(
      "too-few-stores",
      `${config.maxReplicas} replicas need ${config.maxReplicas} stores, and there ${staying.length === 1 ? "is 1" : `are ${staying.length}`}`,
      `Start ${more} more ${more === 1 ? "store" : "stores"}, or lower max-replicas.`
    )
  }
  if (missing.total > 0) {
    add(
      "missing-replica",
      `${count(missing, "region has", "regions have")} fewer replicas than wanted`,
      config.haltScheduling
        ? "Scheduling is halted, so none are added."
        : unlessHeldUp(
            "missing",
            config.isolationLevel === ""
              ? "The scheduler adds them by itself."
              : `The scheduler adds them by itself, but only one in each ${config.isolationLevel}, because of isolation-level.`
          ),
      { count: missing.total, regionIds: missing.regionIds }
    )
  }
  found.push(...findStallProblems(stalls, config))
  for (const { advice, kind, text, ...of } of findLocationProblems(config, now.stores, staying, allRegions)) {
    add(kind, text, advice, of)
  }
  if (unreported.total > 0 && noQuorum.total === 0) {
    add(
      "unreported-region",
      `${count(unreported, "region has", "regions have")} not reported since the scheduler started`,
      "Their leaders report within a heartbeat interval. If it lasts, check that all stores reach the scheduler.",
      { count: unreported.total, regionIds: unreported.regionIds }
    )
  }
  found.push(...findLowSpace(members, space))
  for (const report of now.backups ?? []) {
    const ofBackup = findBackupProblem(report, "cluster")
    if (ofBackup !== undefined) add(ofBackup.kind, ofBackup.text, ofBackup.advice)
  }
  const ofGc = now.gc && findGcProblem(now.gc, config)
  if (ofGc !== undefined) add(ofGc.kind, ofGc.text, ofGc.advice, ofGc)
  const { aheadOfClockMs = 0 } = now
  if (Math.abs(aheadOfClockMs) >= notableGapMs) {
    add("clock-set", `the cluster's time is ${gapText(aheadOfClockMs)} the scheduler's clock`, gapAdvice)
  }
  if (config.haltScheduling) {
    add(
      "scheduling-halted",
      "scheduling is halted",
      "No replica is repaired or moved until `halt-scheduling` is off again."
    )
  }
  return foldProblems(found)
}

const silenceAdvice = ({ meta }: StoreInfo, isNeededForQuorum: boolean): string => {
  if (!meta.isVolatile) return `Start it again, or check the network to ${meta.address}.`
  const ifStopped = isNeededForQuorum
    ? "its data is lost, because it was in memory"
    : "run the same command: its data was in memory, so it joins with a new id and gets new replicas"
  return `Check the network to ${meta.address}. If the store has stopped, ${ifStopped}.`
}

const whatHappens = (store: StoreInfo, liveness: Liveness, config: SchedulerConfig, silentMs: number): string => {
  if (liveness === "down" || isOffline(store) || isExtra(store.meta))
    return "Its replicas are being replaced on other stores."
  const leftMs = Math.max(0, config.maxStoreDownMs - silentMs)
  return `Without it, its replicas are replaced on other stores in ${duration(leftMs)}.`
}
