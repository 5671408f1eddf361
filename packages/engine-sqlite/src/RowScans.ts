/**
 * Reads consecutive rows of the file with one call. SQLite joins their keys and their values, because the binding takes longer to
 * make an array of bytes than SQLite takes to find the row. The rows are not checked here.
 */

import type { ColumnFamily, ScanOptions } from "@reefkv/engine"
import { restOfScan } from "@reefkv/engine/internal"
import { successor } from "@reefkv/engine/tree"
import type { Database } from "better-sqlite3"
import { joinedRows } from "./generated/statements.ts"
import { PackedRows } from "./PackedRows.ts"
import { prepareRows, type RowStatement } from "./prepareRows.ts"

/** The first rows of a range, and the two rows beyond its ends; see `joinedRows` in queries/data.ts. */
export interface Piece {
  /** The keys of the rows, one after the other. The same goes for the values. */
  readonly keys: Uint8Array
  readonly values: Uint8Array
  /** -1 for a key that is corrupt and no blob. */
  readonly keyLengths: ReadonlyArray<number>
  /** -1 for a value that is long, or corrupt and no blob. Empty if the values were not asked for. */
  readonly valueLengths: ReadonlyArray<number>
  readonly sums: ReadonlyArray<number>
  readonly neighbours: PackedRows
}

/** The numbers are lists with commas. All but the neighbours is null if there is no row. */
type Joined = readonly [
  neighbours: Uint8Array,
  sums: string | null,
  keyLengths: string | null,
  keys: Uint8Array | null,
  valueLengths?: string | null,
  values?: Uint8Array | null
]

const nothing = new Uint8Array(0)
const comma = 0x2c
const zero = 0x30

/** Reads a list of whole numbers, faster than `JSON.parse`. Each negative number becomes -1. */
const numbersIn = (list: string | null | undefined): Array<number> => {
  const numbers: Array<number> = []
  if (list === null || list === undefined) return numbers
  for (let at = 0; at < list.length; at++) {
    const isNegative = list.charCodeAt(at) < zero
    let number = 0
    for (; at < list.length; at++) {
      const code = list.charCodeAt(at)
      if (code === comma) break
      number = number * 10 + (code - zero)
    }
    numbers.push(isNegative ? -1 : number)
  }
  return numbers
}

/** Loops that read both Buffers and plain arrays are slower than those that read one kind. */
const plain = (bytes: Uint8Array | null | undefined): Uint8Array =>
  bytes === null || bytes === undefined ? nothing : new Uint8Array(bytes.buffer, bytes.byteOffset, bytes.length)

/** Rows that are read from the file at once: at first, because many scans stop early, and later. */
const firstRowsMax = 128
const pieceRowsMax = 512

/** Reads a range in growing pieces. `read` returns the last key of its piece, or undefined if the scan has stopped or the range has ended. */
export const scanInPieces = (options: ScanOptions, read: (piece: ScanOptions) => Uint8Array | undefined): void => {
  let rest: ScanOptions | undefined = options
  // Of the expected rows. A scan needs more if a memtable hides some.
  let left = options.limit
  for (
    let limit = Math.min(options.limit, firstRowsMax);
    rest !== undefined;
    limit = Math.min(limit * 4, left > 0 ? left : firstRowsMax, pieceRowsMax)
  ) {
    const last: Uint8Array | undefined = read({ ...rest, limit })
    if (last === undefined) return
    left -= limit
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
    const [neighbours, sums, keyLengths, keys, valueLengths, values] = joined
    return {
      keys: plain(keys),
      values: plain(values),
      keyLengths: numbersIn(keyLengths),
      valueLengths: numbersIn(valueLengths),
      sums: numbersIn(sums),
      neighbours: new PackedRows(neighbours)
    }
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
