/** Reads the timeline of an archive whose newest objects may be missing or damaged. */
import type { Archive, ArchiveError } from "@reefkv/archive/internal"
import { Effect, Result } from "effect"
import { withArchiveRetries } from "../base/BaseError.ts"
import { type BackupError, isDamage } from "../common/BackupError.ts"
import { findLastNumber, readLogObject } from "./readLog.ts"
import { readTimelineAt, type Timeline } from "./Timeline.ts"

/** So many damaged objects at the end of a log are skipped in the search for a timeline. */
const skippedMax = 100

export { isDamage }

export interface FoundTimeline {
  readonly timeline: Timeline
  /** If this is set, the timeline ends before the end of the log, for this reason. */
  readonly damage?: string | undefined
}

/** The newest timeline that can be read. It is undefined if the archive has no log. */
export const findTimeline = Effect.fnUntraced(function* (
  archive: Archive
): Effect.fn.Return<FoundTimeline | undefined, ArchiveError | BackupError> {
  let number = yield* withArchiveRetries(findLastNumber(archive))
  if (number === undefined) return undefined
  let first: ArchiveError | BackupError | undefined
  for (let skipped = 0; ; skipped++) {
    const found = yield* Effect.result(withArchiveRetries(readTimelineAt(archive, number)))
    if (Result.isSuccess(found)) return { timeline: found.success, damage: first?.message }
    if (!isDamage(found.failure)) return yield* found.failure
    if (first === undefined && skipped < skippedMax) {
      // A writer may have gone on since the list, and its retention may have deleted the object.
      const newer: number | undefined = yield* withArchiveRetries(findLastNumber(archive, number))
      number = newer ?? number
      if (newer !== undefined) continue
    }
    first ??= found.failure
    // If this object is intact, the one with its catalog is damaged, and all objects in between refer to that one.
    const catalogAt: number = yield* withArchiveRetries(readLogObject(archive, number)).pipe(
      Effect.map((object) => object.catalogAt),
      Effect.catchIf(isDamage, () => Effect.succeed(Number.POSITIVE_INFINITY))
    )
    number = Math.min(number, catalogAt) - 1
    if (number < 1 || skipped === skippedMax) return yield* first
  }
})
