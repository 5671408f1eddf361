/** Reads consecutive rows of the file with one call, packed into one blob (PackedRows.ts). The rows are not checked here. */

import type { ColumnFamily, ScanOptions } from "@reefkv/engine"
import { restOfScan, successor } from "@reefkv/engine"
import type { Database } from "better-sqlite3"
import { prepareRows, type RowStatement } from "../file/connection.ts"
import { joinedRows } from "../generated/statements.ts"
import { PackedRows } from "./PackedRows.ts"

/** The first rows of a range, and the two rows beyond its ends; see `joinedRows` in queries/data.ts. */
export interface Piece {
  readonly rows: PackedRows
  readonly neighbours: PackedRows
}

/** `rows` is null if the range has no row. */
type Joined = readonly [neighbours: Uint8Array, rows: Uint8Array | null]

const nothing = new Uint8Array(0)

/**
 * The number of rows that are read from the file at once: few at first, because many scans stop early, and more later.
 */
const firstRowsMax = 128
const pieceRowsMax = 512

/** Reads a range in growing pieces. `read` returns the last key of its piece, or undefined if the scan has stopped or the range has ended. */
export const scanInPieces = (options: ScanOptions, read: (piece: ScanOptions) => Uint8Array | undefined): void => {
  let rest: ScanOptions | undefined = options
  // The number of expected rows that remain. A scan needs more if a memtable hides some.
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
    const [neighbours, rows] = this.statement(cf, options).get(...bounds, start, ...ends, limit)!
    return { rows: new PackedRows(rows ?? nothing), neighbours: new PackedRows(neighbours) }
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
