/** Reads the timeline of an archive whose newest objects may be missing or damaged. */

import { Effect, Result } from "effect"
import type { Archive, ArchiveError } from "../archive/Archive.ts"
import { withArchiveRetries } from "../base/BaseError.ts"
import { type BackupError, isDamage } from "../common/BackupError.ts"
import { findLastNumber, readLogObject } from "./readLog.ts"
import { readTimelineAt, type Timeline } from "./Timeline.ts"

/** The maximum number of damaged objects at the end of a log that the search for a timeline skips. */
const skippedMax = 100

export { isDamage }

export interface FoundTimeline {
  readonly timeline: Timeline
  /**
   * Set if the timeline ends before the end of the log because later objects are damaged. The text describes the
   * damage.
   */
  readonly damage?: string | undefined
}

/** Returns the newest timeline that can be read, or undefined if the archive has no log. */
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
      // Look for newer objects before assuming damage. A writer may have continued the log since it was listed, and
      // retention may have deleted the object.
      const newer: number | undefined = yield* withArchiveRetries(findLastNumber(archive, number))
      number = newer ?? number
      if (newer !== undefined) continue
    }
    first ??= found.failure
    // If this object is intact, the damage is in the object with its catalog. Skip to before that object, because all
    // objects in between refer to the same catalog.
    const catalogAt: number = yield* withArchiveRetries(readLogObject(archive, number)).pipe(
      Effect.map((object) => object.catalogAt),
      Effect.catchIf(isDamage, () => Effect.succeed(Number.POSITIVE_INFINITY))
    )
    number = Math.min(number, catalogAt) - 1
    if (number < 1 || skipped === skippedMax) return yield* first
  }
})
