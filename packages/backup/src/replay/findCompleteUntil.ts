/**
 * Finds how far the log is complete after the target time of a restore. It only lists the later objects, because
 * reading them could take hours.
 */
import { Effect } from "effect"
import { withArchiveRetries } from "../base/BaseError.ts"
import { findMissing } from "../log/readLog.ts"
import { endOf } from "../log/Timeline.ts"
import type { Source } from "./Source.ts"
import { readIfIntact } from "./skipDamage.ts"

/**
 * Returns the timestamp that the log reaches before its first missing object after the target, or the end of the base's
 * log if no object is missing. The result is never below the target.
 */
export const findCompleteUntil = Effect.fnUntraced(function* ({ archive, base, target, timeline }: Source) {
  const end = endOf(timeline, base)
  const last = timeline.last.number
  for (let first = base.firstLog; target < end && first <= last;) {
    const missing: number = yield* withArchiveRetries(findMissing(archive, first, last))
    if (missing > last) break
    first = missing + 1
    // Ignore a missing object before the target. The restore itself decides whether it can do without that object.
    const after = yield* readIfIntact(archive, first)
    if (after !== undefined && after.from < target) continue
    const reached = (yield* readIfIntact(archive, missing - 1))?.to ?? target
    if (reached < end) return reached > target ? reached : target
    break
  }
  return end
})
