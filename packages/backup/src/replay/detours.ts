/**
 * Finds another way to the same transactions if a restore meets a missing or damaged object:
 *
 * - an older base, whose log reaches the time without a gap;
 * - a newer base, if the log shows that nothing changed between the time and that base.
 */
import { Effect, Result } from "effect"
import { isDamage } from "../log/findTimeline.ts"
import type { BaseEntry } from "../log/LogObject.ts"
import { endOf } from "../log/Timeline.ts"
import { openLogReader } from "./LogReader.ts"
import { DamagedSource, type Source } from "./Source.ts"

/** True if intact objects cover the time from the target up to `newer`, and have no change in it. */
const isQuietUntil = Effect.fnUntraced(function* ({ archive, base, target, timeline }: Source, newer: BaseEntry) {
  if (endOf(timeline, base) < newer.timestamp) return false
  const next = yield* openLogReader(archive, base.firstLog, timeline.last)
  let isAfterDamage = false
  for (let number = base.firstLog; number <= timeline.last.number; number++) {
    const object = yield* Effect.catchIf(next, isDamage, () => Effect.undefined)
    if (object !== undefined) {
      if (isAfterDamage && object.from > target) return false
      if (object.changes.some(({ commitTs }) => commitTs > target && commitTs <= newer.timestamp)) return false
      if (object.to >= newer.timestamp) return true
      number = object.number
    }
    isAfterDamage = object === undefined
  }
  return false
}, Effect.scoped)

/** Runs `attempt` with one source after another, until one is not damaged. If all are, it fails like the first. */
export const aroundDamage = Effect.fnUntraced(function* <A, E>(
  first: Source,
  attempt: (source: Source) => Effect.Effect<A, E>
) {
  const { target, timeline } = first
  const others = timeline.bases.filter(({ timestamp }) => timestamp !== first.base.timestamp)
  const older = others.filter((base) => base.timestamp <= target && target <= endOf(timeline, base)).reverse()
  const newer = others.filter(({ timestamp }) => timestamp > target)
  const met: Array<DamagedSource> = []
  for (const base of [first.base, ...older, ...newer]) {
    if (older.includes(base) && met.some(({ object }) => object !== undefined && object >= base.firstLog)) continue
    if (newer.includes(base) && !(yield* isQuietUntil(first, base))) break
    const avoided = [...(first.avoided ?? []), ...met.map(({ problem }) => problem)]
    const result = yield* Effect.result(attempt({ ...first, base, avoided }))
    if (Result.isSuccess(result)) return result.success
    if (!(result.failure instanceof DamagedSource)) return yield* Effect.fail(result.failure)
    met.push(result.failure)
  }
  return yield* met[0]!
})
