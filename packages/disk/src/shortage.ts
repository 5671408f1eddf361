import { codeOf } from "./codeOf.ts"

const codes = /^(EMFILE|ENFILE|ENOMEM|SQLITE_(CANTOPEN|NOMEM|IOERR_NOMEM))$/
/** RocksDB's errors have no code, and some errors of a worker thread keep only their message. */
const texts = /too many open files|no file descriptors available|cannot allocate memory|unable to open database file/i
const causesMax = 8

/**
 * True if the error, its message or one of its causes says that the process lacks file descriptors or memory. That says
 * nothing about the file's content. SQLite does not report why it cannot open a file, so each such failure counts.
 */
export const isShortage = (error: unknown): boolean => {
  let cause = error
  for (let depth = 0; depth < causesMax && cause instanceof Error; depth++, cause = cause.cause) {
    if (codes.test(codeOf(cause)) || texts.test(cause.message)) return true
  }
  return typeof cause === "string" && texts.test(cause)
}
