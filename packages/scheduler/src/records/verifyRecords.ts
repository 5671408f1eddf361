/**
 * Compares the scheduler's records with their digests, to find writes that the disk has lost.
 *
 * Records that have lost writes are like an older copy of the directory. A standalone scheduler has no other member to
 * get better records from, so it reports the mismatch and keeps running. Its persisted limit of ids may be outdated, so
 * it skips all ids that it can have allocated. An outdated limit of timestamps does no harm unless the clock was set
 * back, because timestamps follow the clock.
 */
import {
  allFamilies,
  type EngineError,
  type EngineService,
  resumedCheck,
  type VerifyOptions,
  verifyRows
} from "@reefkv/engine"
import { Deferred, Effect } from "effect"
import type { SchedulerError } from "../common/SchedulerError.ts"
import type { IdAllocator } from "./IdAllocator.ts"
import { idWindowRange } from "./persist.ts"

/** The delay before the first check, which keeps it from competing with the first requests. */
const verifyAfterMs = 1_000
const verifyEveryMs = 60_000

/**
 * The backoff before each retry of unreadable records. These pauses can delay id allocation, and the start of a new
 * leader's term.
 */
const recheckPausesMs = [100, 400, 1_500, 3_000]

/**
 * Verifies the records, and returns the first damage found. Unreadable records count as damage only if every retry
 * fails too, and they are never passed to `onFound`. Any other failure of the check, such as a full disk, is only
 * logged, because it proves no damage.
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
        : Effect.as(Effect.logWarning(`the scheduler's records could not be verified: ${error.message}`), [])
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
 * Verifies all records in the background until it finds damage. The first pass starts soon after the call, and resumes
 * where the previous process stopped. Further passes follow at intervals. Damage is returned as soon as it is found,
 * because the process may end before the pass does.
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

/**
 * Verifies the records in the background, and passes damage to `report`. Unreadable records are reported once, and the
 * checks continue, because the records may become readable again. Any other damage is reported and ends the checks.
 */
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
 * Wraps the allocator so that it verifies the persisted limit of ids before the first allocation, which may come before
 * the background check. If that record is damaged, ids continue at the current Unix time in milliseconds, as after
 * `takeOver`.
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
