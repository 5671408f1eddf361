/**
 * Classifies the two kinds of corruption errors from a SQLite file: an unreadable page, and wrong content. Both are
 * identified by their error code, because an error loses its class when it is sent between threads. Runs on the worker
 * thread too, so it must not import Effect.
 */
import { codeOf } from "@reefkv/base"

const wrongContentCode = "CORRUPT_CONTENT"

/** Creates the error for a page that could be read, but whose content has failed a check. */
export const wrongContent = (message: string): Error => Object.assign(new Error(message), { code: wrongContentCode })

/**
 * True if SQLite could not read or could not parse a page. This does not prove corruption, because both failures have
 * the same code: `unixRead` returns `SQLITE_IOERR_CORRUPTFS` for EIO, ENXIO, ERANGE and EDEVERR, and a statement turns
 * that code into `SQLITE_CORRUPT`.
 */
export const isUnreadablePage = (cause: unknown): boolean => codeOf(cause) === "SQLITE_CORRUPT"

export const isCorruptPage = (cause: unknown): cause is Error =>
  codeOf(cause).startsWith("SQLITE_CORRUPT") || codeOf(cause) === wrongContentCode

/** A read can fail once although its sectors are intact, for example while a cable or a network volume reconnects. */
export const readAttemptsMax = 3

/**
 * Runs `work`, and retries it after a read error, which may be transient. A failed `work` must leave no partial
 * changes.
 */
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
