/**
 * Finds another way to restore the same transactions if a restore meets a missing or damaged object. It can use:
 *
 * - an older base, if its log reaches the target time without a gap;
 * - a newer base, if the log shows that nothing changed between the target time and that base.
 *
 * The raw keys are chosen independently of the transactions: the restore takes the newest intact copy before the target
 * time, from any base.
 */
import { Effect, Result } from "effect"
import { rawTimestampsOf } from "../base/rawCopies.ts"
import { findDamagedFiles, neededFiles } from "../base/readBase.ts"
import { isDamage } from "../log/findTimeline.ts"
import type { BaseEntry } from "../log/LogObject.ts"
import { openLogReader } from "../log/LogReader.ts"
import { endOf } from "../log/Timeline.ts"
import { DamagedSource, rawAtOf, readRawKeys, type Source, sentences } from "./Source.ts"

/**
 * True if intact log objects cover the time from the target up to the base `newer`, and contain no change in that time.
 */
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

/** Returns what is wrong with the source's raw keys, or undefined if they are intact. */
const problemOfRawKeys = (source: Source) =>
  readRawKeys(source).pipe(
    Effect.flatMap(({ keys }) => findDamagedFiles(neededFiles(keys))),
    Effect.map(([problem]) => problem),
    Effect.catchIf(
      (error) => isDamage(error) || error.reason === "wrong-key",
      ({ message }) => Effect.succeed(message)
    )
  )

/**
 * Runs `attempt` with one source after another, until a source is not damaged. If all sources are damaged, the error
 * names all the damage. With `keepsBase`, only other copies of the raw keys are tried, and no other base.
 */
export const aroundDamage = Effect.fnUntraced(function* <A, E>(
  first: Source,
  attempt: (source: Source) => Effect.Effect<A, E>,
  { keepsBase = false } = {}
) {
  const { target, timeline } = first
  const reaching = timeline.bases.filter((base) => base.timestamp <= target && target <= endOf(timeline, base))
  const others = keepsBase ? [] : timeline.bases.filter(({ timestamp }) => timestamp !== first.base.timestamp)
  const older = others.filter((base) => reaching.includes(base)).reverse()
  const newer = others.filter(({ timestamp }) => timestamp > target)
  const earlierRaw = reaching.flatMap(rawTimestampsOf).filter((timestamp) => timestamp < rawAtOf(first))
  const rawTimes = [rawAtOf(first), ...earlierRaw.sort((a, b) => (a > b ? -1 : 1))]
  const lostRaw = new Set<bigint>()
  const avoided = new Set(first.avoided)
  const met: Array<DamagedSource> = []
  const lostBases = new Set<bigint>()
  for (const base of [first.base, ...older, ...newer]) {
    if (older.includes(base) && met.some(({ object }) => object !== undefined && object >= base.firstLog)) continue
    if (newer.includes(base) && !(yield* isQuietUntil(first, base))) break
    for (const rawAt of newer.includes(base) ? [...rawTimes, base.timestamp] : rawTimes) {
      if (lostRaw.has(rawAt)) continue
      const source: Source = { ...first, base, rawAt, avoided: [...avoided] }
      const result: Result.Result<A, E> = yield* Effect.result(attempt(source))
      if (Result.isSuccess(result)) return result.success
      if (!(result.failure instanceof DamagedSource)) return yield* Effect.fail(result.failure)
      met.push(result.failure)
      avoided.add(result.failure.problem)
      const problem = result.failure.object === undefined ? yield* problemOfRawKeys(source) : undefined
      if (problem === undefined) {
        for (const timestamp of result.failure.damage.bases) lostBases.add(timestamp)
        break
      }
      avoided.add(problem)
      lostRaw.add(rawAt)
    }
  }
  if (met.length === 1) return yield* met[0]!
  const hasRawKeys = rawTimes.some((rawAt) => !lostRaw.has(rawAt))
  const bases = hasRawKeys ? [...lostBases] : [...lostBases, ...reaching.map(({ timestamp }) => timestamp)]
  const objects = met.flatMap(({ damage }) => damage.objects).sort((a, b) => a.number - b.number)
  return yield* new DamagedSource(sentences(...avoided), timeline, { bases, objects }, met[0]!.code)
})
