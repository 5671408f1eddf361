/**
 * Decides when an archive without a complete base backup counts as *abandoned*. Such an archive can restore nothing,
 * so any database may begin a new backup in it.
 *
 * A close record abandons it at once. Silence does so only if the writer is a holder, which has promised to stop
 * (states.ts). One file of a base can take many minutes, so that silence must last long.
 */

import { Effect, Stream } from "effect"
import type { Archive } from "../archive/Archive.ts"
import { withArchiveRetries } from "../base/BaseError.ts"
import { dateOf } from "../log/calendar.ts"
import { basesPrefix, type Timeline, timeText } from "../log/Timeline.ts"
import { hasCloseRecord } from "./closeRecord.ts"

/**
 * The timeout for an archive that has log objects but no files of a base. It is short because a writer creates the plan
 * of its base directly after its first log object.
 */
export const beforePlanMs = 15_000
const afterPlanMs = 3_600_000
/**
 * The assumed minimum upload rate. A listing has no modification times, so the time of the last upload is estimated
 * from the size of the finished files.
 */
const bytesPerMsMin = 1_000

/** The time from which an archive without bases counts as abandoned, in Unix milliseconds. It can be infinite. */
export const findAbandonedAtMs = Effect.fnUntraced(function* (archive: Archive, { last }: Timeline) {
  if (yield* withArchiveRetries(hasCloseRecord(archive, last))) return 0
  if (last.holder === undefined) return Number.POSITIVE_INFINITY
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

/** Returns the sentence of a refusal that tells when waiting ends it, or nothing if it does not. */
export const waitingAdvice = (abandonedAtMs: number, outcome: string): string =>
  Number.isFinite(abandonedAtMs)
    ? `If that database writes nothing more, a start after ${timeText(abandonedAtMs)} ${outcome}. `
    : ""
