/**
 * Reads the file through one connection, with prepared statements. `latest` and the snapshots use separate connections.
 * `LayeredView` adds the writes that are still in memtables.
 *
 * Every result is verified. Each row has its own checksum. To verify that a row is absent, or that a scan is complete
 * at its ends, the keys of the two neighbouring rows are verified. This suffices because a corrupt key stays at its old
 * position in the tree, and can only hide keys next to it. The proof is in docs/internals/decisions/0008.
 */

import {
  type ColumnFamily,
  compareBytes,
  damagedFile,
  damagedRow,
  disorderedRows,
  type EngineError,
  type FileRow,
  type FileValue,
  type FileView,
  isBytes,
  isSumOfKey,
  isSumOfKeyIn,
  perFamily,
  RowCursor,
  rowSum,
  rowSumIn,
  type ScanOptions,
  type VisitCursor
} from "@reefkv/engine"
import type { Database } from "better-sqlite3"
import { prepareRows, type RowStatement } from "../file/connection.ts"
import { toEngineError } from "../file/sqliteError.ts"
import { getRow } from "../generated/statements.ts"
import { KeyGaps, type ReadNeighbours } from "./KeyGaps.ts"
import type { PackedRows, UncheckedRow } from "./PackedRows.ts"
import { RowScans, scanInPieces } from "./RowScans.ts"
import { RowSeeks, seeksMax } from "./RowSeeks.ts"

type Row = readonly [key: Uint8Array, sum: number, value: Uint8Array | undefined]
type ValueRow = readonly [value: Uint8Array, sum: number]

const noValue = new Uint8Array(0)
const usualRowBytesMin = 64

/** True if the row's key is a blob. If the header of a row is corrupt, a column can have any type. */
const hasKey = (row: UncheckedRow): row is Row => row[0] !== undefined

/**
 * The rows that one statement of a scan has read. `numbers` has four entries per row: `sum`, `keyStart`, `keyEnd` and
 * `valueEnd`, as in `PackedRows`.
 */
interface OrderedRows {
  readonly bytes: Uint8Array
  readonly view: DataView
  readonly numbers: ReadonlyArray<number>
  /** How many of the numbers are set. */
  readonly count: number
}

/** Compares two keys in one blob, four bytes at a time. */
const compareKeysIn = (view: DataView, a: number, aEnd: number, b: number, bEnd: number): number => {
  const common = Math.min(aEnd - a, bEnd - b)
  let i = 0
  while (i + 4 <= common && view.getInt32(a + i, true) === view.getInt32(b + i, true)) i += 4
  for (; i < common; i++) {
    const difference = view.getUint8(a + i) - view.getUint8(b + i)
    if (difference !== 0) return difference
  }
  return aEnd - a - (bEnd - b)
}

const setFileValue = (row: RowCursor, value: FileValue): void => {
  row.readValue = typeof value === "function" ? value : undefined
  row.setValue(typeof value === "function" ? noValue : value)
}

/** Called when a scan of the range that begins at `key` has met a misplaced page. */
export type OnBadPage = (cf: ColumnFamily, key: Uint8Array) => void

export class SqliteView implements FileView {
  private readonly path: string
  private readonly check: () => void
  private readonly onBadPage: OnBadPage | undefined
  private readonly db: Database
  /** The statements that read a long value. Each statement is prepared at first use. */
  private readonly gets = perFamily<RowStatement<ValueRow> | undefined>(() => undefined)
  private readonly exact: RowSeeks
  private readonly from: RowSeeks
  private readonly scans: RowScans
  /**
   * The families that are known to be empty in this transaction. This is usually the lock family, which every
   * transactional read consults.
   */
  private readonly empty = new Set<ColumnFamily>()
  private readonly gaps = new KeyGaps((key) => this.neighboursOf(key))

  /** `check` runs before each read. It throws if the view is closed, and begins a transaction if needed. */
  constructor(db: Database, path: string, check: () => void, onBadPage?: OnBadPage) {
    this.exact = new RowSeeks(db, "exact")
    this.from = new RowSeeks(db, "from")
    this.scans = new RowScans(db)
    this.path = path
    this.check = check
    this.onBadPage = onBadPage
    this.db = db
  }

  /**
   * Clears what is cached about absent rows. Must be called when a read transaction ends, because the next transaction
   * may see different rows.
   */
  onTransactionEnd(): void {
    this.empty.clear()
    this.gaps.clear()
  }

  get(cf: ColumnFamily, key: Uint8Array): Uint8Array | undefined {
    this.check()
    if (this.empty.has(cf)) return undefined
    try {
      return this.exactValue(cf, key, this.exact.one(cf, key))
    } catch (cause) {
      throw toEngineError(cause, `reading ${cf}`, this.path)
    }
  }

  getMany(cf: ColumnFamily, keys: ReadonlyArray<Uint8Array>): Array<Uint8Array | undefined> {
    this.check()
    if (this.empty.has(cf)) return keys.map(() => undefined)
    try {
      const values: Array<Uint8Array | undefined> = []
      for (let at = 0; at < keys.length; at += seeksMax) {
        const some = keys.length <= seeksMax ? keys : keys.slice(at, at + seeksMax)
        const found = this.exact.many(cf, some)
        for (let i = 0; i < some.length; i++) values.push(this.exactValue(cf, some[i]!, found))
      }
      return values
    } catch (cause) {
      throw toEngineError(cause, `reading ${cf}`, this.path)
    }
  }

  firstRows(cf: "write", starts: ReadonlyArray<Uint8Array>): Array<FileRow | undefined> {
    this.check()
    if (this.empty.has(cf)) return starts.map(() => undefined)
    try {
      const rows: Array<FileRow | undefined> = []
      while (rows.length < starts.length) {
        const sought: Array<Uint8Array> = []
        const places: Array<number> = []
        for (let at = rows.length; at < starts.length && sought.length < seeksMax; at++) {
          rows.push(undefined)
          if (this.gaps.lacksVersions(starts[at]!)) continue
          sought.push(starts[at]!)
          places.push(at)
        }
        if (sought.length === 0) break
        const found = this.from.many(cf, sought)
        let row: Row | undefined
        for (let i = 0; i < sought.length; i++) {
          row = this.firstRow(cf, found)
          rows[places[i]!] = row && { key: row[0], value: this.checkedValue(cf, row, false) }
        }
        // Report only the last seek of each statement. Many keys of one batch in the same gap are no evidence that
        // later keys will fall into that gap.
        this.gaps.onSeek(sought[sought.length - 1]!, row?.[0], row?.[1])
      }
      return rows
    } catch (cause) {
      throw toEngineError(cause, `reading ${cf}`, this.path)
    }
  }

  cursor(cf: ColumnFamily, options: ScanOptions, visit: VisitCursor): void {
    const row = new RowCursor()
    scanInPieces(options, (part) => {
      this.check()
      if (this.empty.has(cf) || (cf === "write" && this.gaps.lacksRange(part.start, part.end))) return undefined
      const isSeek = part.limit === 1 && part.reverse !== true && part.keyOnly !== true
      const goesOn = isSeek ? this.visitFirst(cf, part, row, visit) : this.visitPiece(cf, part, row, visit)
      return goesOn ? row.key() : undefined
    })
  }

  /** Visits the first row of a range. Returns false if there is none, or if the scan has stopped. */
  private visitFirst(cf: ColumnFamily, options: ScanOptions, row: RowCursor, visit: VisitCursor): boolean {
    const first = this.firstInRange(cf, options)
    if (first === undefined) return false
    row.setKey(first[0])
    row.hasReadAhead = false
    setFileValue(row, this.checkedValue(cf, first, false))
    return visit(row)
  }

  /** Visits the first `limit` rows of a range. Returns false if it has fewer, or if the scan has stopped. */
  private visitPiece(cf: ColumnFamily, options: ScanOptions, row: RowCursor, visit: VisitCursor): boolean {
    const { bytes, count, numbers, view } = this.piece(cf, options)
    const { keyOnly = false, limit } = options
    for (let i = 0; i < count; i += 4) {
      const sum = numbers[i]!
      const keyStart = numbers[i + 1]! | 0
      const keyEnd = numbers[i + 2]! | 0
      const valueEnd = numbers[i + 3]! | 0
      row.keys = row.values = bytes
      row.keyStart = keyStart
      row.keyEnd = row.valueStart = keyEnd
      row.valueEnd = Math.max(keyEnd, valueEnd)
      row.readValue = undefined
      row.hasReadAhead = (i >> 2) + 1 < limit
      const isIntact = keyOnly
        ? isSumOfKeyIn(sum, view, keyStart, keyEnd)
        : valueEnd >= 0 && rowSumIn(view, keyStart, keyEnd, valueEnd) === sum
      if (!isIntact)
        setFileValue(row, this.checkedValue(cf, [row.key(), sum, valueEnd < 0 ? undefined : row.value()], keyOnly))
      if (!visit(row)) return false
    }
    return count / 4 >= limit
  }

  private neighboursOf(key: Uint8Array): ReturnType<ReadNeighbours> {
    const found = this.from.one("write", key)
    const [below, above] = [found.next(), found.next()]
    this.checkKey("write", below)
    this.checkKey("write", above)
    return [below?.[0], above?.[0]]
  }

  private firstInRange(cf: ColumnFamily, { end, start }: ScanOptions): Row | undefined {
    try {
      const row = this.firstRow(cf, this.from.one(cf, start))
      if (row === undefined || end.length === 0 || compareBytes(row[0], end) < 0) return row
      this.checkKey(cf, row)
      return undefined
    } catch (cause) {
      throw toEngineError(cause, "scanning", this.path)
    }
  }

  /** The first rows of a range. Checks the ends of the range and the order of the rows, but not the rows' checksums. */
  private piece(cf: ColumnFamily, options: ScanOptions): OrderedRows {
    try {
      const { neighbours, rows } = this.scans.read(cf, options)
      this.checkKey(cf, neighbours.next())
      this.checkKey(cf, neighbours.next())
      return this.ordered(cf, rows, options)
    } catch (cause) {
      throw toEngineError(cause, "scanning", this.path)
    }
  }

  /**
   * Parses the rows, and throws if their keys are out of order. The rows of a misplaced page have valid checksums, so
   * without this check a scan would return rows twice.
   */
  private ordered(cf: ColumnFamily, rows: PackedRows, { limit, reverse, start }: ScanOptions): OrderedRows {
    const direction = reverse === true ? -1 : 1
    const { bytes } = rows
    const view = new DataView(bytes.buffer, bytes.byteOffset, bytes.length)
    // Preallocate an estimated size, to avoid the copying of a growing array.
    const numbers = new Array<number>(4 * (Math.min(limit, bytes.length / usualRowBytesMin) | 0))
    let count = 0
    for (let before = 0, beforeEnd = 0; rows.advance(); before = rows.keyStart, beforeEnd = rows.keyEnd) {
      const { hasKey, keyEnd, keyStart, sum, valueEnd } = rows
      if (!hasKey) throw damagedFile(`a key of ${cf}`, this.path)
      // A corrupt key fails the scan only if the scan reaches it.
      if (
        count > 0 &&
        direction * compareKeysIn(view, before, beforeEnd, keyStart, keyEnd) >= 0 &&
        isSumOfKeyIn(numbers[count - 4]!, view, before, beforeEnd) &&
        isSumOfKeyIn(sum, view, keyStart, keyEnd)
      ) {
        this.onBadPage?.(cf, start)
        throw disorderedRows(cf, this.path)
      }
      numbers[count++] = sum
      numbers[count++] = keyStart
      numbers[count++] = keyEnd
      numbers[count++] = valueEnd
    }
    return { bytes, view, numbers, count }
  }

  /**
   * Consumes the next result of a "from" seek, and returns the first row at or after the sought key. Verifies the key
   * of the preceding row. The caller must verify the returned row.
   */
  private firstRow(cf: ColumnFamily, found: PackedRows): Row | undefined {
    const hasBelow = this.checkKey(cf, found.next())
    const row = found.next()
    if (row !== undefined && !hasKey(row)) throw damagedFile(`a key of ${cf}`, this.path)
    if (row === undefined && !hasBelow) this.empty.add(cf)
    return row
  }

  /** Takes the next result of an exact seek. */
  private exactValue(cf: ColumnFamily, key: Uint8Array, found: PackedRows): Uint8Array | undefined {
    if (found.takeMiss()) {
      const hasBelow = this.checkKey(cf, found.next())
      const hasAbove = this.checkKey(cf, found.next())
      if (!hasBelow && !hasAbove) this.empty.add(cf)
      return undefined
    }
    const [, sum, value] = found.next()!
    if (value === undefined) return this.longValue(cf, key, sum)
    if (rowSum(key, value) !== sum) throw this.damage(cf, key, sum)
    return value
  }

  /**
   * Verifies a row and returns its value. A corrupt key throws at once, because the key decides which memtable entries
   * come before the row. A long or corrupt value is returned as a function that reads or throws later, because the
   * value is not needed if a memtable hides the row.
   */
  private checkedValue(cf: ColumnFamily, row: Row, keyOnly: boolean): FileValue {
    const value = row[2]
    if (value !== undefined && rowSum(row[0], value) === row[1]) return value
    this.checkKey(cf, row)
    return keyOnly ? noValue : this.laterValue(cf, row)
  }
  private laterValue(cf: ColumnFamily, [key, sum, corruptValue]: Row): () => Uint8Array {
    return () => {
      if (corruptValue !== undefined) throw this.damage(cf, key, sum)
      this.check()
      try {
        return this.longValue(cf, key, sum)
      } catch (cause) {
        throw toEngineError(cause, `reading ${cf}`, this.path)
      }
    }
  }

  /** Reads and verifies a value that was not packed with its row. */
  private longValue(cf: ColumnFamily, key: Uint8Array, sum: number): Uint8Array {
    this.gets[cf] ??= prepareRows(this.db, getRow(cf))
    const row = this.gets[cf].get(key)
    if (row === undefined || !isBytes(row[0]) || rowSum(key, row[0]) !== row[1]) throw this.damage(cf, key, sum)
    return row[0]
  }

  /** Throws if the key is corrupt. Returns false if there is no row. */
  private checkKey(cf: ColumnFamily, row: UncheckedRow | undefined): boolean {
    if (row === undefined) return false
    if (row[0] === undefined || !isSumOfKey(row[1], row[0])) throw this.damage(cf, row[0], row[1])
    return true
  }
  private damage(cf: ColumnFamily, key: unknown, sum: number): EngineError {
    return isBytes(key) && isSumOfKey(sum, key)
      ? damagedRow(cf, key, this.path)
      : damagedFile(`a key of ${cf}`, this.path)
  }
}
