/** Maps errors of SQLite and of the file system to EngineError. */
import { codeOf, messageOf } from "@reefkv/base"
import { EngineError, type EngineErrorReason, rejoinAdvice, restartAdvice } from "@reefkv/engine"
import { Effect } from "effect"
import { isCorruptPage, isUnreadablePage } from "./corruption.ts"
import { isSyncFailure } from "./WriteAheadLog.ts"

const reasonOf = (cause: unknown): EngineErrorReason => {
  const code = codeOf(cause)
  if (isCorruptPage(cause) || code === "SQLITE_NOTADB") return "corrupt"
  if (code === "SQLITE_FULL" || code === "ENOSPC" || code === "EDQUOT" || code === "EFBIG") return "disk-full"
  if (code.startsWith("SQLITE_READONLY") || code === "SQLITE_PERM") return "read-only"
  if (code === "EROFS" || code === "EACCES" || code === "EPERM") return "read-only"
  if (code.startsWith("SQLITE_BUSY") || code.startsWith("SQLITE_LOCKED")) return "locked"
  return "io"
}

const advice: Partial<Record<EngineErrorReason, string>> = {
  corrupt: rejoinAdvice,
  "disk-full": "free space on the disk or raise the size limit",
  "read-only": "make the directory and its files writable for this user",
  locked: "another process has the file open for writing; stop it first"
}

/**
 * The advice for when SQLite cannot enlarge its `-shm` file, for which it reports no cause. The error's reason stays
 * `io`, because `disk-full` would promise that the write was not applied.
 */
const sharedMemoryAdvice = "the disk is probably full: free space on it"

const syncAdvice =
  "the disk may have lost data that was written before: check it and its free space, then start the store again"

export const isSqliteOrFileError = (cause: unknown): boolean => {
  const code = codeOf(cause)
  return code.startsWith("SQLITE_") || /^E[A-Z0-9]+$/.test(code) || isCorruptPage(cause)
}

/**
 * Converts an error of SQLite or the file system to an EngineError. `what` names the operation in the message. Any
 * other `cause` is a defect, and is rethrown.
 */
export const toEngineError = (cause: unknown, what: string, path: string): EngineError => {
  if (cause instanceof EngineError) return cause
  if (!isSqliteOrFileError(cause)) throw cause
  const code = codeOf(cause)
  const reason = reasonOf(cause)
  const isUnreadable = isUnreadablePage(cause)
  const lead = isUnreadable ? `${restartAdvice}the file is damaged: ` : ""
  const detail = messageOf(cause)
  // SQLITE_LOCKED is a conflict within one connection. Another process causes SQLITE_BUSY.
  const usual = code.startsWith("SQLITE_LOCKED") ? undefined : advice[reason]
  const hint = isSyncFailure(cause) ? syncAdvice : code === "SQLITE_IOERR_SHMSIZE" ? sharedMemoryAdvice : usual
  return new EngineError({
    reason,
    message: `${what}: ${lead}${detail} (${code})${hint === undefined ? "" : `; ${hint}`}`,
    path,
    ...(isUnreadable && { isUnreadable }),
    cause
  })
}

/**
 * Converts SQLite and file system exceptions that `work` throws into EngineError failures. Use it for work that makes
 * such calls outside a `try`, for example to get a file's size.
 */
export const withFileErrors = <A, E>(
  work: Effect.Effect<A, E>,
  what: string,
  path: string
): Effect.Effect<A, E | EngineError> =>
  Effect.catchDefect(work, (cause) => Effect.fail(toEngineError(cause, what, path)))
