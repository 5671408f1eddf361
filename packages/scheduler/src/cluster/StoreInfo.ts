/**
 * One store: its persisted record and its last heartbeat. Two states follow from them. `metapb.StoreState` (Up, Offline,
 * Tombstone) changes by request. `Liveness` depends on the time since the last heartbeat.
 */

import { metapb, type PeerId, type pdpb, type RegionId } from "@reefkv/wire"
import type { SchedulerConfig } from "../config/SchedulerConfig.ts"
import type { Liveness } from "../contract/SchedulerService.ts"

export interface StoreInfo {
  readonly meta: metapb.Store
  readonly stats: pdpb.StoreStats | undefined
  /** Monotonic milliseconds of the last heartbeat or PutStore. Without one, the time when the scheduler started. */
  readonly heardMs: number
  /** Milliseconds without a heartbeat before the scheduler started; 0 after the first heartbeat. See `silentBefore`. */
  readonly silentBeforeMs: number
  /** The corrupt replicas in the store's last heartbeat, by region. */
  readonly damage: ReadonlyMap<RegionId, DamageReport>
  /** Unix milliseconds of the last heartbeat; after a restart, the persisted time. 0 before the first. */
  readonly heardUnixMs: number
  /** The process that runs the store, and the last mark of its directory. Absent for stores that send none, such as TiKV. */
  readonly run?: metapb.StoreRun | undefined
  /** How far its clock was ahead of the scheduler's in its last heartbeats. */
  readonly clockReadings?: ReadonlyArray<number>
  /** The CPU readings of its last heartbeats, the newest last. Absent for stores that send none. */
  readonly cpuReadings?: ReadonlyArray<metapb.CpuReport> | undefined
}

const clockReadingsKept = 4

export const clockReadingsAfter = (before: StoreInfo, { health }: pdpb.StoreStats, nowUnixMs: number) =>
  health === undefined ? [] : [...(before.clockReadings ?? []), health.clockMs - nowUnixMs].slice(-clockReadingsKept)

/** A delayed heartbeat makes the clock seem behind, so the largest reading is the best one. */
export const clockAheadMs = ({ clockReadings = [] }: StoreInfo): number | undefined =>
  clockReadings.length < clockReadingsKept ? undefined : Math.max(...clockReadings)

/** A corrupt replica. The store's heartbeat contains the region id, but not the peer id. */
export interface DamageReport {
  /** The region's peer on the store at the time of the report; 0 if there was none. */
  readonly peerId: PeerId
  /** Number of consecutive heartbeats that reported the region while it had this peer there. */
  readonly heartbeats: number
  /** Absent if the replica is halted, or if its store runs 0.8 or older. */
  readonly voter?: pdpb.DamagedVoter | undefined
}
export const noDamage: StoreInfo["damage"] = new Map()

/** The damage reports after a heartbeat. `peerOn` returns the id of the region's peer on the store. */
export const damageAfter = (
  before: StoreInfo["damage"],
  damagedRegionsId: ReadonlyArray<RegionId>,
  peerOn: (regionId: RegionId) => PeerId,
  damagedVoters: ReadonlyArray<pdpb.DamagedVoter> = []
): StoreInfo["damage"] => {
  if (damagedRegionsId.length === 0) return noDamage
  const voters = new Map(damagedVoters.map((voter) => [voter.regionId, voter]))
  return new Map(
    damagedRegionsId.map((regionId) => {
      const peerId = peerOn(regionId)
      const known = before.get(regionId)
      return [
        regionId,
        { peerId, heartbeats: known?.peerId === peerId ? known.heartbeats + 1 : 1, voter: voters.get(regionId) }
      ]
    })
  )
}

export const isUp = (store: StoreInfo): boolean => store.meta.state === metapb.StoreState.Up
export const isOffline = (store: StoreInfo): boolean => store.meta.state === metapb.StoreState.Offline
export const isTombstone = (store: StoreInfo): boolean => store.meta.state === metapb.StoreState.Tombstone

/**
 * For `disconnected` and `unhealthy`, only the time that this scheduler itself has waited counts, on the monotonic
 * clock. For `down`, the silence before the scheduler's start is added.
 *
 * - After the scheduler was off for an hour, each store has `storeUnhealthyMs` to send a heartbeat before it can be
 *   down.
 * - A jump of the wall clock can at worst make an unhealthy store down too early. It never affects a store that sends
 *   heartbeats.
 * - A scheduler that restarts more often than `storeUnhealthyMs` never counts a store as down, and replaces no
 *   replicas.
 */
export const livenessOf = (store: StoreInfo, nowMs: number, config: SchedulerConfig): Liveness => {
  const silentMs = nowMs - store.heardMs
  if (silentMs > config.storeUnhealthyMs) {
    return silentMs + store.silentBeforeMs > config.maxStoreDownMs ? "down" : "unhealthy"
  }
  if (silentMs > disconnectedAfterMs(store, config)) return "disconnected"
  return "alive"
}

/** A heartbeat may be this late before its store counts as disconnected. */
const heartbeatLateMsMax = 2_500

/**
 * `storeDisconnectedMs` has to allow for any heartbeat interval. Most stores report their interval, so their timeout
 * can be shorter.
 */
const disconnectedAfterMs = ({ run }: StoreInfo, { storeDisconnectedMs }: SchedulerConfig): number =>
  run === undefined ? storeDisconnectedMs : Math.min(storeDisconnectedMs, run.heartbeatIntervalMs + heartbeatLateMsMax)

/** True if the store's directory was put back to an older copy after the peer got its id. The peer does not run. */
export const isForgottenPeer = (store: StoreInfo, peerId: PeerId): boolean => peerId < (store.run?.forgottenBelow ?? 0)

/** True if the store reports a corrupt replica of the region: it must not receive a replica or leader of this region. */
export const saysDamaged = (store: StoreInfo, regionId: RegionId): boolean => store.damage.has(regionId)

/**
 * True if this peer is forgotten or corrupt. A peer counts as corrupt only after two consecutive heartbeats have
 * reported it. The first heartbeat may have been sent before this peer existed, and report the peer that it has
 * replaced: a healthy replica must not be removed for that.
 */
export const isDamagedPeer = (store: StoreInfo, regionId: RegionId, peerId: PeerId): boolean => {
  if (isForgottenPeer(store, peerId)) return true
  const report = store.damage.get(regionId)
  return report !== undefined && report.peerId === peerId && report.heartbeats >= 2
}

/** Number of snapshots that the store sends, receives or applies. */
export const snapshotsOf = (store: StoreInfo): number =>
  store.stats === undefined
    ? 0
    : Math.max(store.stats.sendingSnapCount, store.stats.receivingSnapCount, store.stats.applyingSnapCount)

/** Used share of the disk; 0 if the store reports no capacity, such as one in memory. */
export const usedRatioOf = (store: StoreInfo): number =>
  store.stats === undefined || store.stats.capacity === 0 ? 0 : 1 - store.stats.available / store.stats.capacity

/** The store refuses writes to the regions that it leads. It reports its free space without the reserve, so that is 0. */
export const isDiskFull = (store: StoreInfo): boolean => usedRatioOf(store) === 1
