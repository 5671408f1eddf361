/**
 * Reads versions 1 to 4 of `data.db`, in which each key is a row of its family's table. Releases up to 0.14 have written
 * them. Version 2 added the checksums, version 3 changed only the order of rows on the disk, and version 4 added the raw
 * families. Nothing here writes. The methods throw the errors of SQLite, and those of `wrongContent`.
 *
 * The SQL is written by hand, because these tables never change again.
 */
import { allFamilies, type ColumnFamily, columnFamilies, compareBytes, isBytes, rowSum } from "@reefkv/engine"
import type { Database, Statement } from "better-sqlite3"
import { wrongContent } from "../file/corruption.ts"
import { familyTags, noRows, type Totals, unknown } from "./digests.ts"

/** A row as SQLite returns it. A corrupt page can return any type. */
export type StoredRow = readonly [key: unknown, sum: unknown, value: unknown]

/** The keys `[start, end)`. An undefined `end` is +∞. */
export interface Bounds {
  readonly start: Uint8Array
  readonly end: Uint8Array | undefined
}

export const firstKey: Uint8Array = new Uint8Array(0)

const corruptDigests = (): Error => wrongContent("the table of digests is corrupt")

const totalsOf = ([, rows, bytes, sum]: ReadonlyArray<unknown>): Totals => {
  if (![rows, bytes, sum].every(Number.isSafeInteger)) throw corruptDigests()
  return { rows: Number(rows), bytes: Number(bytes), sum: Number(sum) }
}

export class RowFile {
  readonly families: ReadonlyArray<ColumnFamily>
  /** The last batch that the digests contain. Undefined if the file has no valid digests. */
  readonly digestedBatch: number | undefined
  private readonly db: Database
  private readonly hasSums: boolean
  private readonly prepared = new Map<string, Statement<Array<Uint8Array>, ReadonlyArray<unknown>>>()

  constructor(db: Database) {
    const version = Number(db.pragma("user_version", { simple: true }))
    this.db = db
    this.hasSums = version >= 2
    this.families = version >= 4 ? allFamilies : columnFamilies
    const hasTable = this.statement("SELECT 1 FROM sqlite_schema WHERE name = 'row_digest'").get() !== undefined
    const row = hasTable ? this.digestUpTo(firstKey) : undefined
    const header = row && totalsOf(row)
    // The number is stored twice, because the journal is skipped up to that batch.
    if (header?.rows !== header?.bytes) throw corruptDigests()
    this.digestedBatch = header?.rows
  }

  /** The size of all keys and values, if the digests know it. */
  digestedBytes(): number | undefined {
    if (this.digestedBatch === undefined) return undefined
    const [bytes, least] = this.statement("SELECT total(bytes), min(rows) FROM row_digest WHERE position > x''").get()!
    return least === unknown ? undefined : Number(bytes)
  }

  /** The digest of the range that contains `key`. Without digests, that is the whole family, with `unknown` rows. */
  digestAt(cf: ColumnFamily, key: Uint8Array): Bounds & Totals {
    if (this.digestedBatch === undefined) return { start: firstKey, end: undefined, ...noRows, rows: unknown }
    const tag = familyTags[cf]
    const sought = Buffer.concat([Uint8Array.of(tag), key])
    const [after] =
      this.statement("SELECT position FROM row_digest WHERE position > ? ORDER BY position LIMIT 1").get(sought) ?? []
    // Positions out of order would make a loop over the ranges run forever.
    if (after !== undefined && !(isBytes(after) && compareBytes(after, sought) > 0)) throw corruptDigests()
    const end = after?.[0] === tag ? after.subarray(1) : undefined
    const row = this.digestUpTo(sought)
    const position = row?.[0] as Uint8Array | undefined
    // The keys before a family's first range have no rows.
    if (row === undefined || position?.[0] !== tag) return { start: firstKey, end, ...noRows }
    return { start: position.subarray(1), end, ...totalsOf(row) }
  }

  /** The rows from `start` on, in key order. The caller must end the iteration before it starts the same one again. */
  ascending(cf: ColumnFamily, start: Uint8Array): Iterable<StoredRow> {
    return this.rows(cf, "WHERE key >= ? ORDER BY key", start)
  }

  /** The rows below `end`, from the highest key down. */
  descending(cf: ColumnFamily, end: Uint8Array | undefined): Iterable<StoredRow> {
    return end === undefined
      ? this.rows(cf, "ORDER BY key DESC")
      : this.rows(cf, "WHERE key < ? ORDER BY key DESC", end)
  }

  private *rows(cf: ColumnFamily, clauses: string, ...parameters: Array<Uint8Array>): Generator<StoredRow> {
    if (!this.families.includes(cf)) return
    const text = `SELECT key, ${this.hasSums ? "sum" : "NULL"}, value FROM cf_${cf} ${clauses}`
    const rows = this.statement(text).iterate(...parameters) as Iterable<StoredRow>
    if (this.hasSums) return yield* rows
    for (const [key, , value] of rows) yield [key, isBytes(key) && isBytes(value) ? rowSum(key, value) : null, value]
  }

  private digestUpTo(sought: Uint8Array): ReadonlyArray<unknown> | undefined {
    const text = "SELECT position, rows, bytes, sum FROM row_digest WHERE position <= ? ORDER BY position DESC LIMIT 1"
    const row = this.statement(text).get(sought)
    if (row !== undefined && !(isBytes(row[0]) && compareBytes(row[0], sought) <= 0)) throw corruptDigests()
    return row
  }

  private statement(text: string) {
    return this.prepared.getOrInsertComputed(text, () =>
      this.db.prepare<Array<Uint8Array>, ReadonlyArray<unknown>>(text).raw()
    )
  }
}
