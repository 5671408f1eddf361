/**
 * The two kinds of corruption that work on a SQLite file can throw. Both are identified by their code, which is all
 * that an error keeps between threads. Runs on the worker thread too, so it must not import Effect.
 */
import { codeOf } from "@reefkv/disk"

const wrongContentCode = "CORRUPT_CONTENT"

/** For pages that were read, and have failed a check. */
export const wrongContent = (message: string): Error => Object.assign(new Error(message), { code: wrongContentCode })

/**
 * SQLite could not read or parse a page. Both failures have the same code: `unixRead` returns `SQLITE_IOERR_CORRUPTFS`
 * for EIO, ENXIO, ERANGE and EDEVERR, and a statement turns that into `SQLITE_CORRUPT`. So this proves no damage.
 */
export const isUnreadablePage = (cause: unknown): boolean => codeOf(cause) === "SQLITE_CORRUPT"

export const isCorruptPage = (cause: unknown): cause is Error =>
  codeOf(cause).startsWith("SQLITE_CORRUPT") || codeOf(cause) === wrongContentCode
