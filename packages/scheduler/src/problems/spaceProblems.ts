/** Disks that are full or low on space. Only a leader refuses writes, so a full disk is critical only if a leader has to stay on it. */
import type { StoreId } from "@reefkv/wire"
import { isVoter, type RegionInfo } from "../cluster/RegionInfo.ts"
import { isDiskFull, type StoreInfo, usedRatioOf } from "../cluster/StoreInfo.ts"
import { isLowOnSpace, type Relief } from "../cluster/space.ts"
import { hasDisk } from "../cluster/spaceFacts.ts"
import type { Stall } from "../cluster/wanted.ts"
import { count } from "../common/words.ts"
import type { SchedulerConfig } from "../config/SchedulerConfig.ts"
import type { Problem } from "../contract/Problem.ts"
import { obstacleAdvice, shortened } from "./obstacleAdvice.ts"

export interface SpaceNow {
  readonly config: SchedulerConfig
  readonly regions: ReadonlyArray<RegionInfo>
  readonly stalls: ReadonlyArray<Stall>
  readonly mayLead: (region: RegionInfo, storeId: StoreId) => boolean
  readonly reliefOf: (store: StoreInfo) => Relief | undefined
}

/** When a disk is full, deleting data helps only if the store's files take at least this share of the disk. */
const ownShareMin = 0.05

const adviceOn = (store: StoreInfo, now: SpaceNow): string => {
  const { capacity = 0, usedSize = 0 } = store.stats ?? {}
  const isFull = isDiskFull(store)
  const isOwnData = usedSize / capacity >= (isFull ? ownShareMin : usedRatioOf(store) - now.config.lowSpaceRatio)
  const byHand = isOwnData
    ? `Free space on this disk, enlarge it, or delete data${isFull ? ", which the store still accepts" : ""}.`
    : "The store's own data is a small part of this disk: delete other files, enlarge the disk, or lower `raftstore.disk-reserve-size` if you have raised it."
  const relief = hasDisk(store) ? now.reliefOf(store) : undefined
  if (relief === undefined || relief === "no-replicas") return `It gets no more replicas. ${byHand}`
  if (relief === "moving") return `The scheduler is moving its replicas to stores that have room. ${byHand}`
  if (relief === "settling") return `The space of moved replicas and deleted data is about to be freed. ${byHand}`
  const [place] = now.config.locationLabels
  const needsStore = relief.obstacles.some((one) => one === "no-store" || one === "space")
  const where = needsStore
    ? ` A new store needs a disk of its own${place === undefined ? "" : `, in the same ${place} as this one`}.`
    : ""
  return `${byHand} Its replicas cannot move: ${shortened(relief.reason)}. ${obstacleAdvice(relief.obstacles, now.config)}${where}`
}

const movesLeaders = (config: SchedulerConfig): boolean => !config.haltScheduling && config.leaderScheduleLimit > 0
const leaderAdvice = "No leader moves to another store while halt-scheduling is on or leader-schedule-limit is 0. "

/** Counts, for each full store, the regions that cannot be written until an administrator intervenes. */
const countUnwritable = (full: ReadonlySet<StoreId>, now: SpaceNow): ReadonlyMap<StoreId, number> => {
  const stalled = now.stalls.flatMap(({ change, storeId }) => (change === "eviction" ? [storeId] : []))
  const counts = new Map<StoreId, number>()
  for (const region of full.size === 0 ? [] : now.regions) {
    const voters = region.meta.peers.filter(isVoter).map(({ storeId }) => storeId)
    const leader = region.leader?.storeId ?? (voters.every((id) => full.has(id)) ? voters[0] : undefined)
    if (leader === undefined || !full.has(leader)) continue
    const isLeaving =
      movesLeaders(now.config) &&
      !stalled.includes(leader) &&
      voters.some((id) => !full.has(id) && now.mayLead(region, id))
    if (isLeaving) continue
    // Count the region for each of its voters with a full disk, because freeing space on any of them makes it writable.
    for (const id of voters) if (full.has(id)) counts.set(id, (counts.get(id) ?? 0) + 1)
  }
  return counts
}

/**
 * Returns one problem for each store with a full disk. The problems list no regions, because `ctl` of 0.6 mistakes a
 * critical problem with regions for a lost quorum.
 */
export const findFullDisks = (stores: ReadonlyArray<StoreInfo>, now: SpaceNow): ReadonlyArray<Problem> => {
  const full = stores.filter(isDiskFull)
  const unwritable = countUnwritable(new Set(full.map(({ meta }) => meta.id)), now)
  return full.map((store) => {
    const { id } = store.meta
    const total = unwritable.get(id) ?? 0
    // A full disk is also critical while the scheduler knows no region, because no key can be written at all then.
    const isCritical = total > 0 || now.regions.length === 0
    const effect = isCritical
      ? "the store refuses writes"
      : "other stores take its writes, but it exits if no space at all is left"
    const extent = total === 0 ? "" : `${count({ total }, "region", "regions")} cannot be written. `
    return {
      kind: "disk-full",
      severity: isCritical ? "critical" : "warning",
      count: 1,
      text: `the disk of store ${id} is full: ${effect}`,
      advice: extent + (total > 0 && !movesLeaders(now.config) ? leaderAdvice : "") + adviceOn(store, now),
      storeIds: [id],
      regionIds: []
    }
  })
}

export const findLowSpace = (stores: ReadonlyArray<StoreInfo>, now: SpaceNow): ReadonlyArray<Problem> =>
  stores
    .filter((store) => isLowOnSpace(store, now.config.lowSpaceRatio) && !isDiskFull(store))
    .map((store) => ({
      kind: "low-space",
      severity: "warning",
      count: 1,
      text: `the disk of store ${store.meta.id} is ${Math.floor(usedRatioOf(store) * 100)} % full`,
      advice: adviceOn(store, now),
      storeIds: [store.meta.id],
      regionIds: []
    }))
