/** The names of a log's objects, and how to find and read them without listing all: a month can have millions. */
import { type Archive, type ArchiveError, readWhole } from "@reefkv/archive/internal"
import { Effect, Result, Stream } from "effect"
import { BackupError } from "../common/BackupError.ts"
import { decodeLogObject, type LogHead, type LogObject } from "./LogObject.ts"

export const logPrefix = "log/"
/** A folder with millions of files would be slow to list. */
const objectsPerFolder = 10_000
/** One page of an S3 list. */
const namesPerLook = 1_000

const padded = (number: number, digits: number): string => String(number).padStart(digits, "0")

export const logName = (number: number): string =>
  `${logPrefix}${padded(Math.floor(number / objectsPerFolder), 8)}/${padded(number, 12)}`

/** The numbers of the objects after `after`, ascending. Other files are ignored. */
export const listNumbers = (archive: Archive, after: number): Stream.Stream<number, ArchiveError> =>
  archive.list(logPrefix, { after: logName(after) }).pipe(
    Stream.filter(({ name }) => name === logName(Number(name.slice(-12))) && /\d{12}$/.test(name)),
    Stream.map(({ name }) => Number(name.slice(-12)))
  )

/** Undefined if the archive has no log. The number of requests grows with the logarithm of the number of objects. */
export const findLastNumber = Effect.fnUntraced(function* (archive: Archive) {
  let found = 0
  /** The archive has no object after this number. */
  let bound: number | undefined
  for (let after = 0, step = namesPerLook; ; step *= 2) {
    const numbers = yield* Stream.runCollect(Stream.take(listNumbers(archive, after), namesPerLook))
    found = numbers.at(-1) ?? found
    if (numbers.length === 0 && after > found) bound = after
    else if (numbers.length < namesPerLook) return found === 0 ? undefined : found
    // A writer may have passed the bound meanwhile.
    if (bound !== undefined && bound <= found) bound = undefined
    if (bound === undefined) after = found + step
    else after = bound - found < namesPerLook ? found : Math.floor((found + bound) / 2)
  }
})

/** Fails if the object is missing, cut or changed, or belongs under another name. */
export const readLogObject = Effect.fnUntraced(function* (
  archive: Archive,
  number: number
): Effect.fn.Return<LogObject, BackupError | ArchiveError> {
  const name = logName(number)
  const fail = (what: string) => new BackupError({ message: `${name} in ${archive.name} ${what}` })
  const bytes = yield* readWhole(archive, name)
  if (bytes === undefined) return yield* fail("is missing")
  const object = decodeLogObject(bytes)
  if (Result.isFailure(object)) return yield* fail(object.failure)
  if (object.success.number !== number) return yield* fail(`was replaced by a copy of object ${object.success.number}`)
  return object.success
})

/** Fails unless `object` was written as the successor of exactly `previous`. */
export const checkSuccessor = (previous: LogHead, object: LogHead): Effect.Effect<void, BackupError> => {
  if (object.previous === previous.sha256) return Effect.void
  const why = object.log === previous.log ? "was replaced" : "belongs to the archive of another database"
  const message = `${logName(object.number)} does not continue ${logName(previous.number)}: one of the two ${why}`
  return Effect.fail(new BackupError({ message }))
}
