/**
 * Saves the progress of a manual backup's restore in a local file. It is used with `--progress-dir`, and to continue
 * a restore that an early release has begun. The file has JSON lines: the plan, then a line for each finished part. A
 * line that a crash has truncated is ignored.
 */
import { constants, open, readFile, rm } from "node:fs/promises"
import { dirname } from "node:path"
import { promisify } from "node:util"
import { createEmptyFile, makeDirectory, syncDataLater, syncDirectory } from "@reefkv/base"
import { Effect, Option, Schema, Semaphore } from "effect"
import type { RestoredPart } from "../base/restoreBase.ts"
import { BackupError } from "../common/BackupError.ts"
import { onFile } from "../manual/onFile.ts"

/** Identifies a restore by the checksum of the backup's manifest, and by the keyspace into which it is restored. */
const Plan = Schema.Struct({ backup: Schema.String, keyspace: Schema.String })
type Plan = typeof Plan.Type
const planIn = Schema.decodeUnknownOption(Schema.fromJsonString(Plan))
const partIn = Schema.decodeUnknownOption(
  Schema.fromJsonString(Schema.Struct({ name: Schema.String, items: Schema.Int }))
)

const withAdvice = Effect.mapError(
  ({ message }: BackupError) =>
    new BackupError({
      message: `${message}. A restore records its progress in this file: name a writable folder with --progress-dir, or in a program with progressDir`
    })
)

/** Returns the parts that an earlier run has finished, or undefined if there was no earlier run with this plan. */
export const readJournalFile = Effect.fnUntraced(function* (path: string, { backup, keyspace }: Plan) {
  const text = yield* onFile(path, () => readFile(path, "utf8")).pipe(
    Effect.catchIf(
      ({ errno }) => errno === "ENOENT",
      () => Effect.succeed("")
    ),
    withAdvice
  )
  const [first, ...rest] = text.split("\n")
  const isSame = Option.exists(planIn(first), (found) => found.backup === backup && found.keyspace === keyspace)
  return isSame ? rest.flatMap((line) => Option.toArray(partIn(line))) : undefined
})

/**
 * Opens the progress file for appending. If `done` is undefined, a new file is created, which replaces any existing
 * file or link at the path.
 */
export const openJournalFile = Effect.fnUntraced(function* (
  path: string,
  plan: Plan,
  done: ReadonlyArray<RestoredPart> | undefined
) {
  const opening = onFile(path, async () => {
    if (done === undefined) {
      makeDirectory(dirname(path))
      await rm(path, { force: true })
      createEmptyFile(path)
      syncDirectory(dirname(path))
    }
    return open(path, constants.O_WRONLY | constants.O_APPEND | constants.O_NOFOLLOW)
  })
  const file = yield* Effect.acquireRelease(withAdvice(opening), (opened) => Effect.promise(() => opened.close()))
  // Writes run one at a time, because only one of two concurrent syncs would report a failure.
  const mutex = Semaphore.makeUnsafe(1)
  const writeLine = (line: string) =>
    onFile(path, async () => {
      await file.appendFile(`${line}\n`)
      await promisify(syncDataLater)(file.fd)
    }).pipe(Effect.uninterruptible, (write) => mutex.withPermit(write))
  // When resuming, write an empty line first, because the last line of the earlier run may be truncated.
  yield* withAdvice(writeLine(done === undefined ? JSON.stringify(plan) : ""))
  return {
    add: (part: RestoredPart) => writeLine(JSON.stringify(part)),
    remove: onFile(path, () => rm(path))
  }
})
