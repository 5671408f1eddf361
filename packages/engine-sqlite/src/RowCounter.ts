/** Counts rows and bytes of the latest state, a few rows at a time, for SizeEstimate. Does not read or check the values. */
import type { DataFamily, Measured, SizeSource } from "@reefkv/engine"
import type { Database, Statement } from "better-sqlite3"
import { prepareRows } from "./SqliteView.ts"
import { mergeRows } from "./table/LayeredView.ts"
import type { TableState } from "./table/MemTable.ts"
import { Overlay } from "./table/Overlay.ts"

type Bound = Uint8Array | number
type Sums = readonly [count: number, bytes: number | null, last: Uint8Array | null]
type SizeRow = readonly [key: Uint8Array, bytes: number]

/** The same statement for ranges with and without an end. */
interface Ranged<R> {
  readonly bounded: Statement<Array<Bound>, R>
  readonly open: Statement<Array<Bound>, R>
}

interface FamilyStatements {
  readonly sums: Ranged<Sums>
  readonly rows: Ranged<SizeRow>
}

const familyStatements = (db: Database, cf: DataFamily): FamilyStatements => {
  const rows = (where: string) =>
    `SELECT key, length(key) + length(value) AS n FROM cf_${cf} WHERE ${where} ORDER BY key LIMIT +?`
  // Compute the lengths in the inner query, so that SQLite does not read the values.
  const sums = (where: string) => `SELECT count(*), sum(n), max(key) FROM (${rows(where)})`
  const ranged = <R>(sql: (where: string) => string): Ranged<R> => ({
    bounded: prepareRows<R>(db, sql("key >= ? AND key < ?")),
    open: prepareRows<R>(db, sql("key >= ?"))
  })
  return { sums: ranged<Sums>(sums), rows: ranged<SizeRow>(rows) }
}

export class RowCounter implements SizeSource {
  private readonly db: Database
  /** Prepared at their first use: a new store has nothing to count. */
  private readonly statements: Partial<Record<DataFamily, FamilyStatements>> = {}
  private readonly tables: () => ReadonlyArray<TableState>

  /** `tables` from the newest to the oldest. */
  constructor(db: Database, tables: () => ReadonlyArray<TableState>) {
    this.db = db
    this.tables = tables
  }

  firstKey(cf: DataFamily, key: Uint8Array): Uint8Array | undefined {
    return this.measure(cf, key, undefined, 1).last
  }

  measure(cf: DataFamily, start: Uint8Array, end: Uint8Array | undefined, limit: number): Measured {
    this.statements[cf] ??= familyStatements(this.db, cf)
    const { rows, sums } = this.statements[cf]
    const families = this.tables().map((table) => table[cf])
    const overlay = Overlay.of(families, start, end, false)
    if (overlay === undefined) {
      const [count, bytes, last] =
        end === undefined ? sums.open.get(start, limit)! : sums.bounded.get(start, end, limit)!
      return measured(count, bytes ?? 0, last ?? undefined, limit)
    }
    let count = 0
    let bytes = 0
    let last: Uint8Array | undefined
    const add = (key: Uint8Array, size: number): boolean => {
      last = key
      bytes += size
      return ++count < limit
    }
    mergeRows<SizeRow>(
      overlay,
      { start, end: end ?? noEnd, limit },
      (rest) =>
        end === undefined ? rows.open.all(rest.start, rest.limit) : rows.bounded.all(rest.start, end, rest.limit),
      (row, isHidden) => isHidden || add(row[0], row[1]),
      (key, value) => add(key, key.length + value.length)
    )
    return measured(count, bytes, last, limit)
  }
}

const measured = (keys: number, bytes: number, last: Uint8Array | undefined, limit: number): Measured => ({
  keys,
  bytes,
  last,
  complete: keys < limit,
  cost: keys
})

const noEnd = new Uint8Array(0)
