/**
 * The row `commit_counter` of `store_info`, by which walMisfit.ts tells whether a write-ahead log is older than its file.
 *
 * Invariant: each transaction that changes a SQLite file raises the counter, so a log has the counter of its last commit.
 * `VACUUM` cannot do that: see `vacuum` in space/fileSpace.ts. The cost is one statement and one page per transaction. Writes
 * of the store go to the journals, and are no such transactions. Runs on the worker thread too, so it must not import Effect.
 */
import type { Database, Statement } from "better-sqlite3"

export const counterName = "commit_counter"

export interface CommitCounter {
  /** Random. A copy that is to replace a file has its own, because its pages are in other places. */
  readonly fileId: string
  readonly commits: number
}

/** The number is stored at both ends, so that a page which a power loss has torn cannot show one that was never written. */
export const parseCounter = (value: string | undefined): CommitCounter | undefined => {
  const [, commits, fileId] = /^(\d+) ([0-9a-f]{16}) \1$/.exec(value ?? "") ?? []
  return fileId === undefined ? undefined : { fileId, commits: Number(commits) }
}

/** Not among the generated statements, because the worker thread and their generator load this module. */
const raise = `INSERT INTO store_info VALUES ('${counterName}', '1 ' || lower(hex(randomblob(8))) || ' 1')
  ON CONFLICT DO UPDATE SET value =
    (CAST(value AS INTEGER) + 1) || substr(value, instr(value, ' '), 18) || (CAST(value AS INTEGER) + 1)`
const statements = new WeakMap<Database, Statement<[]>>()

/** Raises the counter in the open transaction, or in one of its own. A file without a counter gets one, with a new id. */
export const countCommit = (db: Database): void => {
  const statement = statements.get(db) ?? db.prepare<[]>(raise)
  statements.set(db, statement)
  statement.run()
}

/** Runs `write` in a transaction that raises the counter, unless `write` returns false to say that it has changed nothing. */
export const countedTransaction = (db: Database, write: () => unknown): void => {
  db.exec("BEGIN IMMEDIATE")
  try {
    if (write() !== false) countCommit(db)
    db.exec("COMMIT")
  } catch (cause) {
    // After some failures SQLite has already rolled back.
    if (db.inTransaction) db.exec("ROLLBACK")
    throw cause
  }
}
