/**
 * Maps errors of RocksDB, of its binding and of the file system to EngineError. RocksDB's statuses arrive as text in the
 * message, for example "Get failed: Corruption: block checksum mismatch".
 */

import { join } from "node:path"
import { isShortage, isSyncError } from "@reefkv/base"
import { EngineError, type EngineErrorReason, rejoinAdvice } from "@reefkv/engine"

const reasons: ReadonlyArray<readonly [words: RegExp, reason: EngineErrorReason]> = [
  // This pattern must come first, because RocksDB reports a full disk as an IO error, and repeats that text in every
  // later error.
  [/No space left|Disk quota|ENOSPC|EDQUOT|NoSpace/i, "disk-full"],
  [/Corruption:/, "corrupt"],
  [/Read-only file system|Permission denied|EROFS|EACCES|EPERM/i, "read-only"],
  [/Resource temporarily unavailable|lock hold by/i, "locked"]
]

const advice: Partial<Record<EngineErrorReason, string>> = {
  corrupt: rejoinAdvice,
  "disk-full": "free space on the disk",
  "read-only": "make the directory and its files writable for this user",
  locked: "another process has the directory open; stop it first"
}

/**
 * Matches the errors for a missing table or blob file, and for an unreadable OPTIONS file. RocksDB reports neither as
 * corruption.
 */
const mayBeDamage = /\.(sst|blob): No such file|Failed to load persisted column family options/

/**
 * Matches errors that may require a restart. After an I/O error in a flush or a compaction, other than a full disk,
 * RocksDB cannot resume writes, and the binding cannot close it.
 */
const mayNeedRestart = /While pread|Resume failed/
const restartHint = "and restart the process if writes keep failing"

/**
 * The advice that the binding adds to a failed close. It is removed from messages, because users cannot call these
 * functions, and the data is intact.
 */
const closeAdvice = ". Call shutdown() to retry close, or destroy() to delete the database"

const hintOf = (reason: EngineErrorReason, detail: string): string | undefined => {
  if (reason === "read-only" && mayNeedRestart.test(detail)) return `${advice[reason]}, ${restartHint}`
  if (reason !== "io") return advice[reason]
  if (isShortage(detail))
    return mayNeedRestart.test(detail) ? `check the limits of the process, ${restartHint}` : undefined
  if (mayBeDamage.test(detail)) return `if a restart does not help, ${rejoinAdvice}`
  return mayNeedRestart.test(detail) ? `check the disk, ${restartHint}` : undefined
}

/** True if a salvage must go on without the data that has caused this error. */
export const isLostData = (error: unknown): boolean =>
  error instanceof EngineError && (error.reason === "corrupt" || (error.reason === "io" && !isShortage(error)))

/** True for programming errors, such as a TypeError. RocksDB, its binding and the file system do not throw those. */
export const isDefect = (cause: unknown): boolean =>
  !(cause instanceof Error) ||
  cause instanceof TypeError ||
  cause instanceof RangeError ||
  cause instanceof ReferenceError

/** True for a failed sync, either by our own code or by RocksDB, whose message names the system call. */
export const isSyncFailure = ({ cause, message }: EngineError): boolean =>
  isSyncError(cause) || /While f(data)?sync|F_FULLFSYNC|FlushFileBuffers/i.test(message)

/** From this severity on, `resume` always fails. Source: RocksDB's `Status::Severity` and `DBImpl::ResumeImpl`. */
const fatalSeverity = 3

/**
 * Returns the error to report if a background failure is a read error from which only a restart recovers. Otherwise
 * returns undefined.
 */
export const fatalReadOf = (
  failure: (Error & { readonly severity: number }) | undefined,
  path: string
): EngineError | undefined => {
  if (failure === undefined || failure.severity < fatalSeverity || !failure.message.includes("While pread"))
    return undefined
  const message = `RocksDB accepts no writes until the process is restarted, because its background work has failed: ${failure.message}`
  return new EngineError({ reason: "io", message, path, cause: failure })
}

/** The error for a missing file. `name` is the file's path within the store's directory. */
export const missingFile = (directory: string, name: string): EngineError =>
  new EngineError({
    reason: "corrupt",
    message: `${name} is missing from the store; put it back, or ${rejoinAdvice}`,
    path: join(directory, name)
  })

/** Converts an error to an EngineError. `what` names the operation in the message. A programming error is rethrown. */
export const toEngineError = (cause: unknown, what: string, path: string): EngineError => {
  if (cause instanceof EngineError) return cause
  if (isDefect(cause)) throw cause
  const detail = (cause as Error).message.replace(closeAdvice, "; restart the process before you open the store again")
  // Check for a shortage of resources first, because RocksDB can report a failure to open a table as corruption.
  const reason = isShortage(cause) ? "io" : (reasons.find(([words]) => words.test(detail))?.[1] ?? "io")
  const hint = hintOf(reason, detail)
  return new EngineError({
    reason,
    message: `${what}: ${detail}${hint === undefined ? "" : `; ${hint}`}`,
    path,
    cause
  })
}
