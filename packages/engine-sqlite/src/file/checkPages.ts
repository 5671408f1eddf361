/**
 * Runs SQLite's integrity check on a file. Unlike checksums, it also covers the free list and the pointer map, and in
 * `raft.db` it finds a row that its page no longer lists.
 */
import { connect } from "./connection.ts"
import { wrongContent } from "./corruption.ts"

const cacheBytes = 1024 * 1024

/**
 * Matches the messages (from btree.c) that the integrity check returns, instead of throwing, for a page that it cannot
 * read. These messages do not prove an I/O error: `ptrmapGet` also fails for an invalid entry, and `getPageNormal` for
 * an invalid page number. Only repeating the check distinguishes a transient I/O error from corruption.
 */
const failedRead = /unable to get the page|failed to get page|Failed to read ptrmap/

const unreadableLead = "a page is unreadable or corrupt: "

/**
 * True if `cause` is the error that `checkPages` throws for a page that it could not read or parse. Also recognizes an
 * error from another thread.
 */
export const isUnreadableInCheck = (cause: unknown): boolean =>
  cause instanceof Error && cause.message.startsWith(unreadableLead)

/**
 * Checks the integrity of the file, and throws the binding's errors. Opens a new connection, because the page cache of
 * an existing connection could hide the corruption.
 */
export const checkPages = (path: string): void => {
  const db = connect(path, { cacheBytes, readonly: true })
  try {
    // `quick_check` is not enough: it misses a page that was written to the wrong place, and a corrupt key in an
    // index.
    let found = String(db.pragma("integrity_check(1)", { simple: true }))
    // SQLite skips the free list if its list of tables begins with a view, whose root page 0 means "a partial
    // check". This happens in `raft.db`, and in `data.db` after a VACUUM. Checking `sqlite_schema` covers the free
    // list.
    if (found === "ok") found = String(db.pragma("integrity_check(sqlite_schema)", { simple: true }))
    if (found === "ok") return
    // Take the last line, because the first line only names the database.
    const detail = found.split("\n").at(-1)
    if (!failedRead.test(found)) throw wrongContent(`a page is corrupt, so rows may be missing: ${detail}`)
    throw Object.assign(new Error(`${unreadableLead}${detail}`), { code: "SQLITE_CORRUPT" })
  } finally {
    db.close()
  }
}
