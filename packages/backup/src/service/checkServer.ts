/**
 * Tests in the background whether the archive's server keeps overlapping conditional writes apart
 * (`OverlapCheck.checkExisting`). A slow or failing check thus delays no write of the backup.
 */

import { Clock, Deferred, Effect, Fiber, Latch } from "effect"
import { type Archive, ArchiveError, type OverlapCheck } from "../archive/Archive.ts"

const pollMs = 100

/** Fails if the server is known to have failed the check. The fence of a durable database depends on what it tests. */
export const refuseUnsafe = (check: OverlapCheck): Effect.Effect<void, ArchiveError> =>
  Effect.suspend(() => {
    const warning = check.warning()
    if (warning === undefined) return Effect.void
    return Effect.fail(new ArchiveError({ reason: "unsupported", message: `durable is refused, because ${warning}` }))
  })

/**
 * Starts the check. It waits until `isAccepted` returns true, which means that the database writes or follows the
 * archive, because the check must not write to another database's archive.
 */
export const checkServer = Effect.fnUntraced(function* (
  archive: Archive,
  isAccepted: () => boolean,
  onWarning: (message: string) => void,
  { isDurable = false } = {}
) {
  const { overlapCheck } = archive
  if (overlapCheck === undefined)
    return {
      archive,
      shortenNew: (_ms: number) => Effect.void,
      warning: () => undefined,
      awaitEnd: (_ageMsMax: number) => Effect.void,
      stopAfter: (_ms: number) => Effect.void
    }
  const wanted = Latch.makeUnsafe(false)
  const begun = Latch.makeUnsafe(false)
  const settled = Latch.makeUnsafe(false)
  const clock = yield* Clock.Clock
  const nowMs = () => Number(clock.monotonicTimeNanosUnsafe()) / 1e6
  let beganMs: number | undefined
  const check = Effect.gen(function* () {
    while (!isAccepted()) yield* Effect.timeoutOption(wanted.await, pollMs)
    beganMs = nowMs()
    yield* begun.open
    yield* overlapCheck.checkExisting
    const warning = overlapCheck.warning()
    if (warning !== undefined) onWarning(warning)
  })
  const fiber = yield* Effect.forkScoped(Effect.ensuring(check, settled.open))
  /** Waits until the check has ended, or has run for `ageMsMax`. */
  const awaitEnd = (ageMsMax: number): Effect.Effect<void> =>
    Effect.gen(function* () {
      if (beganMs === undefined && !isAccepted()) return
      yield* wanted.release
      const restMs = ageMsMax - (beganMs === undefined ? 0 : nowMs() - beganMs)
      if (restMs > 0) yield* Effect.timeoutOption(settled.await, restMs)
    })
  const restOfNewMs = Deferred.makeUnsafe<number>()
  const ofWriter: OverlapCheck = {
    checkNew: (waitMsMax) =>
      Effect.andThen(
        Effect.raceFirst(overlapCheck.checkNew(waitMsMax), Effect.flatMap(Deferred.await(restOfNewMs), Effect.sleep)),
        // With no time to wait, this only returns the verdict, which the check may have reached before it was
        // interrupted.
        overlapCheck.checkNew(0)
      ),
    checkExisting: overlapCheck.checkExisting,
    removeLeftovers: overlapCheck.removeLeftovers,
    get uploadMs() {
      return overlapCheck.uploadMs
    },
    warning: () => overlapCheck.warning()
  }
  const create: Archive["create"] = (...given) => Effect.andThen(refuseUnsafe(overlapCheck), archive.create(...given))
  return {
    /** The archive to give to the writer. Its check of a new archive can be cut short with `shortenNew`. */
    archive: { ...archive, overlapCheck: ofWriter, ...(isDurable && { create }) },
    /** Ends the writer's check of a new archive after at most `ms` more milliseconds. */
    shortenNew: (ms: number) => Effect.asVoid(Deferred.succeed(restOfNewMs, ms)),
    warning: () => (beganMs === undefined ? undefined : overlapCheck.warning()),
    awaitEnd,
    stopAfter: (ms: number) => Effect.andThen(begun.await, Effect.delay(Fiber.interrupt(fiber), ms))
  }
})
