/** Finds how far the log goes on after the time of a restore. It lists the later objects, because reading them could take hours. */
import { Effect } from "effect"
import { withArchiveRetries } from "../base/BaseError.ts"
import { findMissing } from "../log/readLog.ts"
import { endOf } from "../log/Timeline.ts"
import type { Source } from "./Source.ts"
import { readIfIntact } from "./skipDamage.ts"

/** The end of the base's log, or the timestamp before the first missing object after the target. It is never below the target. */
export const findCompleteUntil = Effect.fnUntraced(function* ({ archive, base, target, timeline }: Source) {
  const end = endOf(timeline, base)
  const last = timeline.last.number
  for (let first = base.firstLog; target < end && first <= last; ) {
    const missing: number = yield* withArchiveRetries(findMissing(archive, first, last))
    if (missing > last) break
    first = missing + 1
    // The restore itself decides whether it can do without an object before its target.
    const after = yield* readIfIntact(archive, first)
    if (after !== undefined && after.from < target) continue
    const reached = (yield* readIfIntact(archive, missing - 1))?.to ?? target
    if (reached < end) return reached > target ? reached : target
    break
  }
  return end
})
