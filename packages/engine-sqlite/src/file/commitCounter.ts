/**
 * Maintains the row `commit_counter` of `store_info`. walMisfit.ts uses the counter to detect a write-ahead log that is
 * older than its database file.
 *
 * Invariant: each transaction that changes a SQLite file increments the counter, so a write-ahead log contains the
 * counter of its last commit. `VACUUM` is the exception: see `vacuum` in file/fileSpace.ts. The cost is one statement
 * and one page per SQLite transaction. Ordinary writes to the store do not pay it, because they go to the journals.
 * Runs on the worker thread too, so it must not import Effect.
 */
import type { Database, Statement } from "better-sqlite3"

export const counterName = "commit_counter"

export interface CommitCounter {
  /**
   * A random id of the file. A copy that will replace the file gets a new id, because its pages are laid out
   * differently.
   */
  readonly fileId: string
  readonly commits: number
}

/**
 * Parses the counter's row, "COMMITS FILE_ID COMMITS". The number is stored at both ends, so that a page torn by a
 * power loss cannot show a number that was never written.
 */
export const parseCounter = (value: string | undefined): CommitCounter | undefined => {
  const [, commits, fileId] = /^(\d+) ([0-9a-f]{16}) \1$/.exec(value ?? "") ?? []
  return fileId === undefined ? undefined : { fileId, commits: Number(commits) }
}

/**
 * Increments the counter. This SQL is written by hand, because both the worker thread and the generator of the other
 * statements load this module.
 */
const raise = `INSERT INTO store_info VALUES ('${counterName}', '1 ' || lower(hex(randomblob(8))) || ' 1')
  ON CONFLICT DO UPDATE SET value =
    (CAST(value AS INTEGER) + 1) || substr(value, instr(value, ' '), 18) || (CAST(value AS INTEGER) + 1)`
const statements = new WeakMap<Database, Statement<[]>>()

/**
 * Increments the counter, inside the open transaction if there is one. A file without a counter gets a new counter with
 * a new id.
 */
export const countCommit = (db: Database): void => {
  statements.getOrInsertComputed(db, () => db.prepare<[]>(raise)).run()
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
