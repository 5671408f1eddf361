/**
 * Compares the scheduler's records with their digests, to find writes that the disk has lost.
 *
 * Records with a mismatch are like those of an older copy of the directory. A scheduler without other members has no better ones,
 * so it reports the mismatch and keeps running. Its limit of ids may be outdated, so it skips all ids that it can have allocated.
 * An outdated limit of timestamps does no harm unless the clock was set back, because timestamps follow the clock.
 */
import { allFamilies, type EngineError, type EngineService } from "@reefkv/engine"
import { resumedCheck, type VerifyOptions, verifyRows } from "@reefkv/engine/internal"
import { Deferred, Effect } from "effect"
import type { SchedulerError } from "../common/SchedulerError.ts"
import type { IdAllocator } from "./IdAllocator.ts"
import { idWindowRange } from "./persist.ts"

/** The first check must not compete with the first requests. */
const verifyAfterMs = 1_000
const verifyEveryMs = 60_000

/** The pauses before unreadable records are checked again. They can delay id allocation and a new leader's term. */
const recheckPausesMs = [100, 400, 1_500, 3_000]

/**
 * Returns the first damage that the check finds. Unreadable records count only if each further check fails too, and `onFound` does
 * not get them. A failure of another kind, such as a full disk, proves no damage.
 */
export const findDamage = Effect.fnUntraced(function* (
  engine: EngineService,
  { onFound, ...options }: VerifyOptions = {}
): Effect.fn.Return<EngineError | undefined> {
  const onLasting = (error: EngineError): void => void (error.isUnreadable || onFound?.(error))
  const check = (part: VerifyOptions): Effect.Effect<ReadonlyArray<EngineError>> =>
    Effect.catch(verifyRows(engine, { ...part, onFound: onLasting }), (error) =>
      error.reason === "corrupt"
        ? Effect.succeed([error])
        : Effect.as(Effect.logWarning(`the scheduler's records were not verified: ${error.message}`), [])
    )
  let found = yield* check(options)
  for (const pauseMs of recheckPausesMs) {
    if (found.length === 0 || found.some((error) => !error.isUnreadable)) break
    yield* Effect.sleep(pauseMs)
    const parts = found.map(({ cf, range }) => (cf && range ? { families: [cf], range } : options))
    found = (yield* Effect.forEach(parts, check)).flat()
  }
  return found.find((error) => !error.isUnreadable) ?? found[0]
})

/**
 * Checks all records soon after the call, from where the previous run stopped, and then at intervals. Returns the first damage at
 * once, because the process may end before the check does.
 */
export const untilRecordsDamaged = Effect.fnUntraced(function* (engine: EngineService) {
  const found = yield* Deferred.make<EngineError>()
  const onFound = (damage: EngineError | undefined): void => {
    if (damage !== undefined) Deferred.doneUnsafe(found, Effect.succeed(damage))
  }
  const verify = (options?: VerifyOptions): Effect.Effect<void> =>
    Effect.map(findDamage(engine, { ...options, inBackground: true, onFound }), onFound)
  const firstCheck = yield* resumedCheck(engine, allFamilies)
  yield* Effect.sleep(verifyAfterMs)
  const checks = Effect.andThen(
    firstCheck((_, options) => verify(options)),
    Effect.forever(Effect.delay(verify(), verifyEveryMs))
  )
  return yield* Effect.raceFirst(Deferred.await(found), checks)
})

/** Reports the first unreadable records, and goes on checking, because they can become readable. Ends after any other damage. */
export const watchRecords = Effect.fnUntraced(function* (
  engine: EngineService,
  report: (damage: EngineError) => Effect.Effect<void>
) {
  let damage = yield* untilRecordsDamaged(engine)
  if (damage.isUnreadable) yield* report(damage)
  while (damage.isUnreadable) damage = yield* Effect.delay(untilRecordsDamaged(engine), verifyEveryMs)
  yield* report(damage)
})

/**
 * Checks the limit of ids before the first id is allocated, which may be before the check in the background. After a mismatch, ids
 * continue at the time in milliseconds, as after `takeOver`.
 */
export const verifiedIds = (ids: IdAllocator, engine: EngineService, nowUnixMs: () => number): IdAllocator => {
  let isVerified = engine.digests === undefined
  const verify = Effect.gen(function* () {
    const damage = yield* findDamage(engine, { families: ["default"], range: idWindowRange })
    if (damage !== undefined) yield* ids.skipPast(Math.floor(nowUnixMs()))
    isVerified = true
  })
  const afterCheck = <A>(use: Effect.Effect<A, SchedulerError>): Effect.Effect<A, SchedulerError> =>
    Effect.suspend(() => (isVerified ? use : Effect.andThen(verify, use)))
  if (isVerified) return ids
  return {
    ...ids,
    alloc: (count) => afterCheck(ids.alloc(count)),
    ensure: (count) => afterCheck(ids.ensure(count)),
    takeUnsafe: () => (isVerified ? ids.takeUnsafe() : undefined)
  }
}
