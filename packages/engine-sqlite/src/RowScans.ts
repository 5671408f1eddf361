/**
 * Reads consecutive rows of the file with one call. SQLite joins their keys and their values, because the binding takes longer to
 * make an array of bytes than SQLite takes to find the row. The rows are not checked here.
 */

import type { ColumnFamily, ScanOptions } from "@reefkv/engine"
import { restOfScan } from "@reefkv/engine/internal"
import { successor } from "@reefkv/engine/tree"
import type { Database } from "better-sqlite3"
import { joinedRows } from "./generated/statements.ts"
import { PackedRows, type UncheckedRow } from "./PackedRows.ts"
import { prepareRows, type RowStatement } from "./prepareRows.ts"

/** The first rows of a range, and the two rows beyond its ends; see `joinedRows` in queries/data.ts. */
export interface Piece {
  readonly rows: Array<UncheckedRow>
  readonly neighbours: PackedRows
}

/** The numbers are lists with commas. All but the neighbours is null if there is no row. */
type Joined = readonly [
  neighbours: Uint8Array,
  sums: string | null,
  keyLengths: string,
  keys: Uint8Array | null,
  valueLengths?: string,
  values?: Uint8Array | null
]

const nothing = new Uint8Array(0)
const comma = 0x2c
const zero = 0x30

/** Reads a list of whole numbers. `JSON.parse` would allocate a number for each sum. */
class NumberList {
  private readonly list: string
  private at = 0

  constructor(list: string) {
    this.list = list
  }

  get isOver(): boolean {
    return this.at >= this.list.length
  }

  /** -1 for each negative number, and after the end. */
  next(): number {
    const { list } = this
    let { at } = this
    if (at >= list.length) return -1
    const isNegative = list.charCodeAt(at) < zero
    let number = 0
    for (; at < list.length; at++) {
      const code = list.charCodeAt(at)
      if (code === comma) break
      number = number * 10 + (code - zero)
    }
    this.at = at + 1
    return isNegative ? -1 : number
  }
}

/** Cuts joined bytes into their parts. */
class Parts {
  private readonly lengths: NumberList
  private readonly buffer: ArrayBufferLike
  private at: number

  constructor(joined: Uint8Array | null | undefined, lengths: string) {
    this.lengths = new NumberList(lengths)
    this.buffer = (joined ?? nothing).buffer
    this.at = (joined ?? nothing).byteOffset
  }

  /** Undefined for a negative length. */
  next(): Uint8Array | undefined {
    const length = this.lengths.next()
    if (length < 0) return undefined
    this.at += length
    // `subarray` of a Buffer takes several times as long.
    return new Uint8Array(this.buffer, this.at - length, length)
  }
}

/** Rows that are read from the file at once: at first, because many scans stop early, and later. */
const firstRowsMax = 128
const pieceRowsMax = 512

/** Reads a range in growing pieces, until `visit` returns false. `read` returns fewer rows than `limit` only at the end of the range. */
export const scanInPieces = <R extends readonly [key: Uint8Array, ...rest: ReadonlyArray<unknown>]>(
  options: ScanOptions,
  read: (piece: ScanOptions) => ReadonlyArray<R>,
  visit: (row: R, hasReadAhead: boolean) => boolean
): void => {
  let rest: ScanOptions | undefined = options
  // Of the expected rows. A scan needs more if a memtable hides some.
  let left = options.limit
  for (
    let limit = Math.min(options.limit, firstRowsMax);
    rest !== undefined;
    limit = Math.min(limit * 4, left > 0 ? left : firstRowsMax, pieceRowsMax)
  ) {
    const rows: ReadonlyArray<R> = read({ ...rest, limit })
    for (let i = 0; i < rows.length; i++) if (!visit(rows[i]!, i + 1 < limit)) return
    if (rows.length < limit) return
    left -= limit
    const last = rows[rows.length - 1]![0]
    rest = restOfScan(rest, options.reverse === true ? last : successor(last))
  }
}

export class RowScans {
  private readonly db: Database
  private readonly statements = new Map<string, RowStatement<Joined>>()

  constructor(db: Database) {
    this.db = db
  }

  /** Throws the binding's errors. */
  read(cf: ColumnFamily, options: ScanOptions): Piece {
    const { end, limit, reverse, start } = options
    const ends = end.length > 0 ? [end] : []
    const bounds = reverse === true ? [...ends, limit, start] : [start, limit, ...ends]
    const joined = this.statement(cf, options).get(...bounds, start, ...ends, limit)!
    const [neighbours, sumList, keyList, keys, valueList = "", values] = joined
    const rows: Array<UncheckedRow> = []
    if (sumList !== null) {
      const [sums, rowKeys, rowValues] = [
        new NumberList(sumList),
        new Parts(keys, keyList),
        new Parts(values, valueList)
      ]
      while (!sums.isOver) rows.push([rowKeys.next(), sums.next(), rowValues.next()])
    }
    return { rows, neighbours: new PackedRows(neighbours) }
  }

  private statement(cf: ColumnFamily, options: ScanOptions) {
    const name = `${cf}${options.reverse ? "-" : "+"}${options.keyOnly ? "k" : "v"}${options.end.length > 0 ? "]" : ""}`
    let statement = this.statements.get(name)
    if (statement === undefined) {
      const { end, keyOnly = false, reverse = false } = options
      statement = prepareRows<Joined>(this.db, joinedRows(cf, end.length > 0, reverse, keyOnly))
      this.statements.set(name, statement)
    }
    return statement
  }
}
