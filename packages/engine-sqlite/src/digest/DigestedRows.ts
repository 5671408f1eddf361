/** Changes the rows of `data.db` and keeps their digests current. */
import type { ColumnFamily } from "@reefkv/engine"
import { compareBytes, equalBytes } from "@reefkv/engine"
import type { Database, Statement } from "better-sqlite3"
import type { DigestStatements } from "./DigestTable.ts"
import { type FamilyRange, weightOf } from "./RangeDigest.ts"
import { RunningDigest } from "./RunningDigest.ts"

/** The number of puts in one statement. A call into the binding costs as much as SQLite's work for one row. */
export const putsAtOnce = 32

/** The key, checksum and value of each row, one after the other. */
export type RowColumns = Array<Uint8Array | number>
export const columnsPerRow = 3

type Change = "puts" | "put" | "delete" | "deleteRange" | "deleteFrom"

/** The SQL of queries/data.ts. */
export type RowStatements = DigestStatements & {
  readonly families: Readonly<Record<ColumnFamily, Readonly<Record<Change, string>>>>
}

interface RemovedRow {
  /**
   * The row's key. Only a put sets it, because one put statement has many keys and can replace the row of any of them.
   */
  readonly key: unknown
  readonly bytes: number
  readonly weight: number
}

/** Use only one instance per connection at a time, because each registers its own SQL function `row_removed`. */
export class DigestedRows {
  readonly digest: RunningDigest
  private readonly db: Database
  private readonly texts: RowStatements["families"]
  private readonly prepared = new Map<string, Statement<RowColumns>>()
  /**
   * The rows that the last statement has replaced or deleted. Collecting them needs no extra lookup, because SQLite has
   * already found them.
   */
  private readonly removed: Array<RemovedRow> = []

  constructor(db: Database, statements: RowStatements) {
    this.db = db
    this.texts = statements.families
    this.digest = new RunningDigest(db, statements)
    db.function("row_removed", { directOnly: true }, (key: unknown, bytes: unknown, weight: unknown) =>
      this.removed.push({ key, bytes: Number(bytes), weight: Number(weight) })
    )
  }

  /** Writes rows. `columns` must contain either one row or exactly `putsAtOnce` rows. */
  put(cf: ColumnFamily, columns: RowColumns): void {
    const { digest, removed } = this
    this.run(cf, columns.length === columnsPerRow ? "put" : "puts", columns)
    let next = 0
    for (let at = 0; at < columns.length; at += columnsPerRow) {
      const key = columns[at] as Uint8Array
      digest.count(cf, key, key.length + (columns[at + 2] as Uint8Array).length, weightOf(columns[at + 1] as number), 1)
      const old = removed[next]
      if (old === undefined || !equalBytes(key, old.key as Uint8Array)) continue
      digest.count(cf, key, old.bytes, old.weight, -1)
      next++
    }
  }

  delete(cf: ColumnFamily, key: Uint8Array): void {
    this.run(cf, "delete", [key])
    for (const { bytes, weight } of this.removed) this.digest.count(cf, key, bytes, weight, -1)
  }

  deleteRange(range: FamilyRange): void {
    const { cf, end, start } = range
    if (end !== undefined && compareBytes(start, end) >= 0) return
    this.digest.deleteRange(range)
    if (end === undefined) this.run(cf, "deleteFrom", [start])
    else this.run(cf, "deleteRange", [start, end])
  }

  private run(cf: ColumnFamily, change: Change, parameters: RowColumns): void {
    const text = this.texts[cf][change]
    const statement = this.prepared.getOrInsertComputed(text, () => this.db.prepare<RowColumns>(text))
    this.removed.length = 0
    statement.run(...parameters)
  }
}
