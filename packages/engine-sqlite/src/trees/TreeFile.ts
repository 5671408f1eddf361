/**
 * Changes the trees of a `data.db` in SQLite transactions, for a flush, a copy, a bulk load or a conversion. Blocks,
 * roots and `store_info` commit together. Runs on the worker thread too, so it must not import Effect.
 */
import type { Database } from "better-sqlite3"
import type { Finding } from "../blocks/BlockTable.ts"
import { type TreeOp, TreeWriter } from "../blocks/TreeWriter.ts"
import { countCommit } from "../file/commitCounter.ts"
import { TreeTable } from "./TreeTable.ts"

/** If a method throws, the caller must call `rollback`. The caller also syncs the commits. */
export class TreeFile {
  readonly table: TreeTable
  /** The bad blocks that writes have met, and turned into damaged ranges. The caller empties the array. */
  readonly found: Array<Finding> = []
  readonly writer: TreeWriter
  private readonly db: Database

  constructor(db: Database) {
    this.db = db
    this.table = new TreeTable(db)
    this.writer = new TreeWriter(this.table)
  }

  begin(): void {
    this.db.exec("BEGIN IMMEDIATE")
  }

  /** See `TreeWriter.write`. */
  write(ops: ReadonlyArray<TreeOp>): void {
    this.found.push(...this.writer.write(ops))
  }

  /** See `TreeWriter.clear`. Returns true if more steps are needed. */
  clear(ops: ReadonlyArray<TreeOp>, rowsMax: number): boolean {
    const { found, hasMore } = this.writer.clear(ops, rowsMax)
    this.found.push(...found)
    return hasMore
  }

  commit(): void {
    countCommit(this.db)
    this.db.exec("COMMIT")
  }

  rollback(): void {
    // After some failures SQLite has already rolled back.
    if (this.db.inTransaction) this.db.exec("ROLLBACK")
  }
}
