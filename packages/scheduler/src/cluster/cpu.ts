/**
 * Decides from CPU readings whether load should move between stores. Spreading load over more regions and leaders makes
 * batches smaller, so each request costs more CPU time. It therefore pays only if one store is limited by its CPU time
 * and another store has CPU time to spare.
 *
 * No rule needs to know which stores share a machine or a CPU quota, because such stores report the same spare time.
 * Stores that share a thread report equal thread usage. A store that reports no readings, such as TiKV, is judged only
 * by its keys per second.
 */
import type { metapb, pdpb } from "@reefkv/wire"
import type { SchedulerConfig } from "../config/SchedulerConfig.ts"
import type { StoreInfo } from "./StoreInfo.ts"

/** A condition must hold in this many heartbeats in a row, so that a short burst moves no region. */
const readingsKept = 3
const corePercent = 100
/**
 * A thread that is less busy than this is not its store's bottleneck, even if other programs leave no spare CPU time.
 */
const busyPercentMin = 20
/** The target's thread may use at most this share of what the source's thread uses. */
const targetThreadShareMax = 0.7
/**
 * The target's spare CPU time must be at least this share of the source's CPU usage. That covers the work that moves,
 * and the cost of smaller batches.
 */
const targetSpareShareMin = 0.8

export const cpuReadingsAfter = (before: StoreInfo, { cpu }: pdpb.StoreStats): StoreInfo["cpuReadings"] =>
  cpu === undefined ? undefined : [...(before.cpuReadings ?? []), cpu].slice(-readingsKept)

/** Returns the store's recent CPU readings, or undefined if the store is judged only by its keys per second. */
const readingsOf = (store: StoreInfo | undefined, config: SchedulerConfig): StoreInfo["cpuReadings"] => {
  if (config.hotRegionCpuRatio === 0) return undefined
  // Before its first heartbeat, it is not known whether a store sends readings.
  return store?.stats === undefined ? [] : store.cpuReadings
}

const always = (readings: ReadonlyArray<metapb.CpuReport>, holds: (reading: metapb.CpuReport) => boolean): boolean =>
  readings.length === readingsKept && readings.every(holds)

/** True if the store's thread uses most of the time that it can get: one core, or less on a busy machine or under a quota. */
export const needsRelief = (store: StoreInfo | undefined, config: SchedulerConfig): boolean => {
  const readings = readingsOf(store, config)
  if (readings === undefined) return true
  return always(readings, ({ sparePercent, threadPercent }) => {
    const availablePercent = Math.min(corePercent, threadPercent + sparePercent)
    const isBusy = threadPercent >= Math.min(busyPercentMin, config.hotRegionCpuRatio * corePercent)
    return isBusy && threadPercent >= config.hotRegionCpuRatio * availablePercent
  })
}

/** True if the target's thread and its machine can take over a part of the source's work. */
export const hasRoomFor = (
  target: StoreInfo | undefined,
  source: StoreInfo | undefined,
  config: SchedulerConfig
): boolean => {
  const readings = readingsOf(target, config)
  if (readings === undefined) return true
  const sourcePercent = source?.cpuReadings?.at(-1)?.threadPercent ?? config.hotRegionCpuRatio * corePercent
  return always(
    readings,
    ({ sparePercent, threadPercent }) =>
      threadPercent <= targetThreadShareMax * sourcePercent && sparePercent >= targetSpareShareMin * sourcePercent
  )
}
