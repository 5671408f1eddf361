/**
 * The load of a region: keys read and written per second, averaged over its last heartbeats. The leader's store handles
 * all of the load, and the other replicas handle the writes.
 */
import type { pdpb } from "@reefkv/wire"
import type { SchedulerConfig } from "../config/SchedulerConfig.ts"

export interface RegionLoad {
  /** Both loads are whole numbers, so that the sums per store stay exact. */
  readonly readLoad: number
  readonly writeLoad: number
  /** The time over which the loads are averaged; 0 if the loads are not known. */
  readonly loadSeconds: number
}

export const unknownLoad: RegionLoad = { readLoad: 0, writeLoad: 0, loadSeconds: 0 }

/** In the average, all earlier heartbeats together count as at most this many seconds. */
const loadSecondsMax = 6
/**
 * A region's load counts as known once it has been measured for this long. Heartbeats report whole seconds, so a
 * shorter time gives no usable rate. The minimum also keeps a short burst from moving a region.
 */
const loadSecondsMin = 3

export const loadAfter = (before: RegionLoad, heartbeat: pdpb.RegionHeartbeatRequest, seconds: number): RegionLoad => {
  const total = before.loadSeconds + seconds
  if (total === 0) return unknownLoad
  return {
    readLoad: Math.floor((before.readLoad * before.loadSeconds + heartbeat.keysRead) / total),
    writeLoad: Math.floor((before.writeLoad * before.loadSeconds + heartbeat.keysWritten) / total),
    loadSeconds: Math.min(total, loadSecondsMax)
  }
}

export const loadOf = (region: RegionLoad): number => region.readLoad + region.writeLoad
export const isLoadKnown = (region: RegionLoad): boolean => region.loadSeconds >= loadSecondsMin
export const isHot = (region: RegionLoad, config: SchedulerConfig): boolean =>
  isLoadKnown(region) && loadOf(region) >= config.hotRegionKeyRate
