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
const numbersOf = (list: string): ReadonlyArray<number> => JSON.parse(`[${list}]`)

/** Returns a function that cuts the next part out of the joined bytes. A negative length stands for undefined. */
const divider = (joined: Uint8Array | null | undefined): ((length: number) => Uint8Array | undefined) => {
  const { buffer, byteOffset } = joined ?? nothing
  let at = byteOffset
  return (length) => {
    if (length < 0) return undefined
    at += length
    // `subarray` of a Buffer takes several times as long.
    return new Uint8Array(buffer, at - length, length)
  }
}

/** Rows that are read from the file at once. */
const pieceRowsMax = 128

/** Reads a range in growing pieces, until `visit` returns false. `read` returns fewer rows than `limit` only at the end of the range. */
export const scanInPieces = <R extends readonly [key: Uint8Array, ...rest: ReadonlyArray<unknown>]>(
  options: ScanOptions,
  read: (piece: ScanOptions) => ReadonlyArray<R>,
  visit: (row: R, hasReadAhead: boolean) => boolean
): void => {
  let rest: ScanOptions | undefined = options
  for (
    let limit = Math.min(options.limit, pieceRowsMax);
    rest !== undefined;
    limit = Math.min(limit * 4, pieceRowsMax)
  ) {
    const rows: ReadonlyArray<R> = read({ ...rest, limit })
    for (let i = 0; i < rows.length; i++) if (!visit(rows[i]!, i + 1 < limit)) return
    if (rows.length < limit) return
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
      const [sums, keyLengths, valueLengths] = [numbersOf(sumList), numbersOf(keyList), numbersOf(valueList)]
      const [nextKey, nextValue] = [divider(keys), divider(values)]
      for (let i = 0; i < sums.length; i++)
        rows.push([nextKey(keyLengths[i]!), sums[i]!, nextValue(valueLengths[i] ?? -1)])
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
