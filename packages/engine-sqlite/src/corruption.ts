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

/** A read that fails this many times in a row is given up. */
export const readAttemptsMax = 3

/** Runs `work` again if a read has failed, which may be a passing fault. `work` must leave nothing half done. */
export const repeatingFailedReads = <A>(work: () => A): A => {
  for (let attempt = 1; ; attempt++) {
    try {
      return work()
    } catch (cause) {
      const isFailedRead =
        isUnreadablePage(cause) || /^(EIO|SQLITE_IOERR_(READ|SHORT_READ|CORRUPTFS|FSTAT))$/.test(codeOf(cause))
      if (!isFailedRead || attempt === readAttemptsMax) throw cause
    }
  }
}
