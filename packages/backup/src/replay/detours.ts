/**
 * Finds another way to the same transactions if a restore meets a missing or damaged object:
 *
 * - an older base, whose log reaches the time without a gap;
 * - a newer base, if the log shows that nothing changed between the time and that base.
 *
 * If only a copy of the raw keys is damaged, the copy before it is taken.
 */
import { Effect, Result } from "effect"
import { rawTimestampOf, readRawCopy } from "../base/rawCopies.ts"
import { checkBase } from "../base/readBase.ts"
import { isDamage } from "../log/findTimeline.ts"
import type { BaseEntry } from "../log/LogObject.ts"
import { endOf } from "../log/Timeline.ts"
import { openLogReader } from "./LogReader.ts"
import { DamagedSource, rawAtOf, readAnnouncedBase, type Source } from "./Source.ts"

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
    }
    isAfterDamage = object === undefined
  }
  return false
}, Effect.scoped)

/** Returns undefined unless the source has a copy of the raw keys that cannot be read. */
const withEarlierRawKeys = Effect.fnUntraced(function* (source: Source) {
  const rawAt = rawAtOf(source)
  if (rawAt === source.base.timestamp) return undefined
  const own = yield* Effect.catchIf(readAnnouncedBase(source.archive, source.base), isDamage, () => Effect.undefined)
  if (own === undefined) return undefined
  const earlier: Source = { ...source, rawAt: rawTimestampOf(source.base, rawAt - 1n) }
  return yield* Effect.flatMap(readRawCopy(own[0].archive, rawAt), (copy) => checkBase(copy)).pipe(
    Effect.as(undefined),
    Effect.catchIf(isDamage, () => Effect.succeed(earlier))
  )
})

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
    let source: Source | undefined = base === first.base ? first : { ...first, base, rawAt: undefined }
    while (source !== undefined) {
      const avoided = [...(first.avoided ?? []), ...met.map(({ problem }) => problem)]
      const result: Result.Result<A, E> = yield* Effect.result(attempt({ ...source, avoided }))
      if (Result.isSuccess(result)) return result.success
      if (!(result.failure instanceof DamagedSource)) return yield* Effect.fail(result.failure)
      met.push(result.failure)
      source = result.failure.object === undefined ? yield* withEarlierRawKeys(source) : undefined
    }
  }
  return yield* met[0]!
})
