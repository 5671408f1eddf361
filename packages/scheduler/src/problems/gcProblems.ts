/** Reports that old versions pile up, because automatic GC is not enabled or the safe point does not advance. */

import { duration, listOf } from "../common/words.ts"
import type { SchedulerConfig } from "../config/SchedulerConfig.ts"
import type { CollectionStatus, HeldBy } from "../contract/CollectionStatus.ts"
import type { Problem } from "../contract/Problem.ts"

/**
 * A late safe point is reported only once its age exceeds the GC life time by this much, or by another life time if
 * that is longer.
 */
const lateMsMin = 3_600_000
/** After a start the stores have this long to report their regions. */
const startMs = 60_000
/**
 * How long a barrier may hold back the safe point beyond the GC life time before that is reported. It allows for weekly
 * backups, each of which keeps all later versions for the next backup.
 */
const barrierMsMax = 8 * 24 * 3_600_000

const setLifeTime = "`ctl config gc-life-time 10m`"

type Found = Pick<Problem, "kind" | "text" | "advice"> & Partial<Pick<Problem, "storeIds" | "regionIds">>

export const findGcProblem = (status: CollectionStatus, config: SchedulerConfig): Found | undefined => {
  const { ageMs, heldBy, mode, mover } = status
  if (!status.hasVersions || config.gcMode === "off") return undefined
  if (mode === "kept") {
    return {
      kind: "history-kept",
      text: "old versions are kept for ever, because this cluster was created before automatic GC, or its schedulers were lost",
      advice: `Let the cluster delete them with ${setLifeTime}, or keep them with \`ctl config gc-mode off\`.`
    }
  }
  if (mover !== undefined && mover.silentMs > config.gcHoldMaxMs) {
    return {
      // Use the harmless kind in a cluster whose GC mode was never chosen, so that an upgrade does not make its health
      // check fail.
      kind: status.isUndecided ? "history-kept" : "safe-point-stands",
      text: `old versions pile up: ${mover.name} is in charge of the safe point, and has not moved it for ${duration(mover.silentMs)}`,
      advice: `Start that program again, or let the cluster take over with ${setLifeTime}.`
    }
  }
  if (heldBy === undefined || ageMs - config.gcLifeTimeMs <= Math.max(lateMsMin, config.gcLifeTimeMs)) return undefined
  if (heldBy.kind === "barrier" && ageMs - config.gcLifeTimeMs <= barrierMsMax) return undefined
  if (heldBy.kind !== "reads" && status.runningMs < startMs) return undefined
  const age = status.safePoint === 0n ? "has never moved" : `is ${duration(ageMs)} old`
  return { kind: "safe-point-stands", text: `old versions pile up: the safe point ${age}`, ...whyHeld(heldBy, config) }
}

const whyHeld = (heldBy: HeldBy, config: SchedulerConfig): Omit<Found, "kind" | "text"> => {
  const bound = `That ends after ${duration(config.gcHoldMaxMs)} (gc-hold-max).`
  switch (heldBy.kind) {
    case "reads":
      return { advice: `A client still reads an old snapshot, or its watch lags. ${bound}` }
    case "region":
      return {
        advice: `Region ${heldBy.regionId ?? "?"} or one after it has no leader, or a lock of an old transaction that still runs. ${bound}`,
        regionIds: heldBy.regionId === undefined ? [] : [heldBy.regionId]
      }
    case "stores":
      return {
        advice: `No report of reads has arrived from ${listOf(heldBy.storeIds.map((id) => `store ${id}`))}. TiKV sends none. For a ReefKV store, see its log.`,
        storeIds: heldBy.storeIds
      }
    case "barrier":
      return { advice: `The service ${JSON.stringify(heldBy.id)} holds it. Let it go on, or delete its safe point.` }
    case "life-time":
      return { advice: "The scheduler cannot write it: see its log." }
  }
}
