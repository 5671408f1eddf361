/** SQLite's own check of a file. It finds what the checksums of rows cannot: a row that its page does not list any more. */
import { connect } from "./connection.ts"
import { wrongContent } from "./corruption.ts"

const cacheBytes = 1024 * 1024

/**
 * The check does not throw for a page that it cannot read. It returns one of these texts of btree.c. They do not prove
 * a failed read: `ptrmapGet` also fails for an invalid entry, and `getPageNormal` for an invalid page number. Only a
 * repeated check tells the two apart.
 */
const failedRead = /unable to get the page|failed to get page|Failed to read ptrmap/

const unreadableLead = "a page is unreadable or corrupt: "

/** True if `checkPages` has thrown this for a page that it could not read or parse, also on another thread. */
export const isUnreadableInCheck = (cause: unknown): boolean =>
  cause instanceof Error && cause.message.startsWith(unreadableLead)

/** Throws the binding's errors. Opens its own connection, because the cache of another one could hide the damage. */
export const checkPages = (path: string): void => {
  const db = connect(path, { cacheBytes, readonly: true })
  try {
    // `quick_check` passes a page that was written to a wrong place, and a damaged key in an index.
    let found = String(db.pragma("integrity_check(1)", { simple: true }))
    // SQLite skips the free list if its list of tables begins with a view, whose root page 0 means "a partial check".
    // That is so in `raft.db`, and in `data.db` after a VACUUM. The check of `sqlite_schema` includes the free list.
    if (found === "ok") found = String(db.pragma("integrity_check(sqlite_schema)", { simple: true }))
    if (found === "ok") return
    // A first line names the database.
    const detail = found.split("\n").at(-1)
    if (!failedRead.test(found)) throw wrongContent(`a page is corrupt, so rows may be missing: ${detail}`)
    throw Object.assign(new Error(`${unreadableLead}${detail}`), { code: "SQLITE_CORRUPT" })
  } finally {
    db.close()
  }
}
