/**
 * An archive without a complete base can restore nothing. If its writer has died, another database must be able to take it, or no
 * container would ever start again. A living writer of 0.4 or of a cluster cannot be asked, and one file of its base can take many
 * minutes. So the archive counts as *abandoned* only long after its last sign of life.
 */

import type { Archive } from "@reefkv/archive/internal"
import { Effect, Stream } from "effect"
import { withArchiveRetries } from "../base/BaseError.ts"
import { dateOf } from "./calendar.ts"
import { basesPrefix, type Timeline } from "./Timeline.ts"

/** A writer creates the plan of its base directly after its first object. */
export const beforePlanMs = 15_000
const afterPlanMs = 3_600_000
/** A list has no times, so the finished files count as written at this rate. */
const bytesPerMsMin = 1_000

/** The time from which an archive without bases counts as abandoned, in Unix milliseconds. */
export const findAbandonedAtMs = Effect.fnUntraced(function* (archive: Archive, { last }: Timeline) {
  const loggedMs = dateOf(last, last.to)
  let begunMs: number | undefined
  let bytes = 0
  for (const object of yield* withArchiveRetries(Stream.runCollect(archive.list(basesPrefix)))) {
    const [, timestamp] = /^(\d+)\//.exec(object.name.slice(basesPrefix.length)) ?? []
    if (timestamp === undefined) continue
    begunMs = Math.max(begunMs ?? 0, dateOf(last, BigInt(timestamp)))
    bytes += object.bytes
  }
  if (begunMs === undefined) return loggedMs + beforePlanMs
  return Math.max(loggedMs, begunMs + Math.ceil(bytes / bytesPerMsMin)) + afterPlanMs
})
