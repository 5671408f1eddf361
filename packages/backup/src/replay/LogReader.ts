/** Reads the objects of a log in order, several at a time, and checks that each one continues the one before. */
import type { Archive, ArchiveError } from "@reefkv/archive/internal"
import { Effect, Fiber, Result, type Scope } from "effect"
import { withArchiveRetries } from "../base/BaseError.ts"
import { BackupError } from "../common/BackupError.ts"
import type { LogHead, LogObject } from "../log/LogObject.ts"
import { checkSuccessor, logName, readLogObject } from "../log/readLog.ts"

/** A quiet database writes many small objects, and then the latency of a request decides the speed. */
export const objectsAheadMax = 16
/** After large objects, only so many bytes of further ones are expected at a time. */
const bytesAheadMax = 16 * 1024 * 1024

export type ReadError = ArchiveError | BackupError

/** Each run gives the next object. After a failure, the next run continues with the following number. */
export type NextObject = Effect.Effect<LogObject, ReadError>

/** Reads from the number `first` up to `last`. The caller must not ask for more. */
export const openLogReader = Effect.fnUntraced(function* (
  archive: Archive,
  first: number,
  last: LogHead
): Effect.fn.Return<NextObject, never, Scope.Scope> {
  const scope = yield* Effect.scope
  const ahead: Array<Fiber.Fiber<Result.Result<LogObject, ReadError>>> = []
  let requested = first
  let window = 1
  let previous: LogHead | undefined
  return Effect.gen(function* () {
    while (ahead.length < window && requested <= last.number) {
      const read = Effect.result(withArchiveRetries(readLogObject(archive, requested++)))
      ahead.push(yield* Effect.forkIn(read, scope))
    }
    const before = previous
    previous = undefined
    const found = yield* Fiber.join(ahead.shift()!)
    if (Result.isFailure(found)) return yield* found.failure
    const object = found.success
    if (object.log !== last.log) {
      const message = `${logName(object.number)} and ${logName(last.number)} in ${archive.name} belong to the archives of different databases`
      return yield* new BackupError({ message })
    }
    if (before !== undefined) yield* checkSuccessor(before, object)
    const bytes = object.logBytes - (before?.logBytes ?? object.logBytes)
    window = Math.max(1, Math.min(2 * window, objectsAheadMax, Math.floor(bytesAheadMax / (bytes + 1))))
    previous = object
    return object
  })
})
