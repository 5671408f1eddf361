/**
 * Reads of the file by one connection, with prepared statements. `latest` and the snapshots have connections of their own.
 * `LayeredView` adds what is not in the file yet.
 *
 * Every result is checked. A row has its own checksum. For the result "no row", and for the ends of a scan, the keys of the
 * two neighbouring rows are checked: a corrupt key stays at its old position in the tree, and can only hide keys next to
 * it. The proof is in docs/decisions/0008.
 */

import {
  type ColumnFamily,
  damagedFile,
  damagedRow,
  type EngineError,
  isBytes,
  isSumOfKey,
  perFamily,
  rowSum,
  type ScanOptions
} from "@reefkv/engine"
import type { FileView, VisitRow } from "@reefkv/engine/internal"
import type { Database } from "better-sqlite3"
import { getRow, neighbour } from "./generated/statements.ts"
import { prepareRows, type RowStatement } from "./prepareRows.ts"
import { RowScans, scanInPieces, type UncheckedRow } from "./RowScans.ts"
import { toEngineError } from "./sqliteError.ts"

type Row = readonly [key: Uint8Array, sum: number, value: Uint8Array | undefined]
type ValueRow = readonly [value: Uint8Array, sum: number]
type KeyRow = readonly [key: Uint8Array, sum: number, ...rest: ReadonlyArray<unknown>]
/** Each is prepared at its first use: most connections need few of them. */
type PerFamily<R> = Record<ColumnFamily, RowStatement<R> | undefined>

const noValue = new Uint8Array(0)

/** If the header of a row is corrupt, a column can have any type. */
const hasKey = (row: UncheckedRow): row is Row => row[0] !== undefined

export class SqliteView implements FileView {
  private readonly path: string
  private readonly check: () => void
  private readonly db: Database
  private readonly gets: PerFamily<ValueRow> = perFamily(() => undefined)
  /** The last row below a key, and the first row at or after it. */
  private readonly below: PerFamily<KeyRow> = perFamily(() => undefined)
  private readonly above: PerFamily<KeyRow> = perFamily(() => undefined)
  private readonly scans: RowScans
  /** Families that have no row in this transaction; mostly the locks, which reads of transactional keys look for. */
  private readonly empty = new Set<ColumnFamily>()

  /** `check` runs before each read. It throws if the view is closed, and begins a transaction if needed. */
  constructor(db: Database, path: string, check: () => void) {
    this.scans = new RowScans(db)
    this.path = path
    this.check = check
    this.db = db
  }

  /** Must be called when a read transaction ends: the next one can have other rows. */
  onTransactionEnd(): void {
    this.empty.clear()
  }

  get(cf: ColumnFamily, key: Uint8Array): Uint8Array | undefined {
    this.check()
    try {
      return this.read(cf, key)
    } catch (cause) {
      throw toEngineError(cause, `reading ${cf}`, this.path)
    }
  }

  scan(cf: ColumnFamily, options: ScanOptions, visit: VisitRow<Uint8Array | (() => Uint8Array)>): void {
    scanInPieces(
      options,
      (piece) => this.rows(cf, piece),
      (row, hasReadAhead) => visit(row[0], this.checkedValue(cf, row, options.keyOnly === true), hasReadAhead)
    )
  }

  /** The first rows of a range. Its ends are checked, but not the rows. */
  private rows(cf: ColumnFamily, options: ScanOptions): Array<Row> {
    const { end, limit, reverse = false, start } = options
    this.check()
    try {
      const rows = this.scans.read(cf, options)
      const isAll = rows.length < limit
      if (isAll || !reverse) this.checkBelow(cf, start)
      if (isAll || reverse) this.checkAbove(cf, end)
      if (!rows.every(hasKey)) throw damagedFile(`a key of ${cf}`, this.path)
      return rows
    } catch (cause) {
      throw toEngineError(cause, "scanning", this.path)
    }
  }

  /**
   * Throws if the key is corrupt, because the key decides which entries of a memtable come before the row. A value that is long or
   * corrupt is returned as a function: it does not matter if a memtable hides the row.
   */
  private checkedValue(cf: ColumnFamily, row: Row, keyOnly: boolean): Uint8Array | (() => Uint8Array) {
    const value = row[2]
    if (value !== undefined && rowSum(row[0], value) === row[1]) return value
    this.checkKey(cf, row)
    return keyOnly ? noValue : this.laterValue(cf, row)
  }
  private laterValue(cf: ColumnFamily, [key, sum, corruptValue]: Row): () => Uint8Array {
    return () => {
      const value = corruptValue === undefined ? this.get(cf, key) : undefined
      if (value === undefined) throw this.damage(cf, key, sum)
      return value
    }
  }

  private read(cf: ColumnFamily, key: Uint8Array): Uint8Array | undefined {
    if (this.empty.has(cf)) return undefined
    this.gets[cf] ??= prepareRows(this.db, getRow(cf))
    const row = this.gets[cf].get(key)
    if (row === undefined) {
      const isFirst = !this.checkBelow(cf, key)
      const isLast = !this.checkAbove(cf, key)
      if (isFirst && isLast && key.length > 0) this.empty.add(cf)
      return undefined
    }
    const value = row[0]
    if (!isBytes(value) || rowSum(key, value) !== row[1]) throw this.damage(cf, key, row[1])
    return value
  }

  /** Returns false if there is no row. */
  private checkBelow(cf: ColumnFamily, start: Uint8Array): boolean {
    if (start.length === 0) return false
    this.below[cf] ??= prepareRows(this.db, neighbour(cf, "below"))
    return this.checkKey(cf, this.below[cf].get(start))
  }
  /** Returns false if there is no row. An empty `end` is +∞, with no row above it. */
  private checkAbove(cf: ColumnFamily, end: Uint8Array): boolean {
    if (end.length === 0) return false
    this.above[cf] ??= prepareRows(this.db, neighbour(cf, "above"))
    return this.checkKey(cf, this.above[cf].get(end))
  }
  /** Throws if the key is corrupt. Returns false if there is no row. */
  private checkKey(cf: ColumnFamily, row: KeyRow | undefined): boolean {
    if (row === undefined) return false
    if (!(isBytes(row[0]) && isSumOfKey(row[1], row[0]))) throw this.damage(cf, row[0], row[1])
    return true
  }
  private damage(cf: ColumnFamily, key: unknown, sum: number): EngineError {
    return isBytes(key) && isSumOfKey(sum, key)
      ? damagedRow(cf, key, this.path)
      : damagedFile(`a key of ${cf}`, this.path)
  }
}
