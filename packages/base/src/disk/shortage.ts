import { codeOf } from "./codeOf.ts"

const codes = /^(EMFILE|ENFILE|ENOMEM|SQLITE_(CANTOPEN|NOMEM|IOERR_NOMEM))$/
/**
 * Messages are matched as well as codes, because RocksDB's errors have no code, and some errors from a worker thread
 * keep only their message.
 */
const texts = /too many open files|no file descriptors available|cannot allocate memory|unable to open database file/i
const causesMax = 8

/**
 * True if the error or one of its causes shows that the process has run out of file descriptors or memory. Such an
 * error does not mean that the file is damaged. SQLite does not report why it cannot open a file, so every SQLite open
 * failure counts as a shortage.
 */
export const isShortage = (error: unknown): boolean => {
  let cause = error
  for (let depth = 0; depth < causesMax && cause instanceof Error; depth++, cause = cause.cause) {
    if (codes.test(codeOf(cause)) || texts.test(cause.message)) return true
  }
  return typeof cause === "string" && texts.test(cause)
}
