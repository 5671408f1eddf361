/** Runs the callers' statements. `statements.ts` has checked their first words. */
import type { Database, Statement } from "better-sqlite3"
import { conversions } from "../conversions.ts"
import { columnNamesOf, mentions, searchTableOf } from "../names.ts"
import type { BoundStatement, Cell, Layout } from "../protocol.ts"
import { functionOf } from "../rewrites.ts"
import type { SqlResult } from "../types.ts"
import { fromSqlite, toSqlite } from "./integers.ts"
import { exceeds64Bits, refuseLargeInputs } from "./overflow.ts"
import { refuseReads } from "./refuseReads.ts"
import type { Statements } from "./Statements.ts"

const preparedMax = 256
/** Both limits apply to all results of a batch together. */
const resultRowsMax = 1_000_000
const resultMibMax = 256
/** The bytes that each cell counts towards the result's size, in addition to the length of its text or blob. */
const cellBytes = 8

type Select = Statement<[ReadonlyArray<Cell>], Array<Cell>>

export class Reader {
  private readonly db: Database
  private readonly layouts: ReadonlyArray<Layout>
  private readonly own: Statements
  private readonly unreadable: () => Array<string>
  private readonly prepared = new Map<string, Select>()

  constructor(own: Statements, layouts: ReadonlyArray<Layout>, unreadable: () => Array<string>) {
    const { db } = own
    this.db = db
    this.own = own
    this.unreadable = unreadable
    this.layouts = layouts
    // As deterministic functions, they run once for a constant operand, and the comparison can use an index.
    for (const [name, convert] of Object.entries(conversions))
      db.function(functionOf(name), { deterministic: true, safeIntegers: true }, (cell, column) =>
        convert(cell as Cell, String(column))
      )
  }

  select(statements: ReadonlyArray<BoundStatement>): Array<SqlResult> {
    let rowCount = 0
    let bytes = 0
    return statements.map(({ params, sql }) => {
      const statement = this.prepared.get(sql) ?? this.prepare({ params, sql })
      const rows: SqlResult["rows"] = []
      const withLargeFloats = new Set<number>()
      for (const row of statement.iterate(params.map(toSqlite))) {
        bytes += cellBytes * row.length
        for (let i = 0; i < row.length; i++) {
          const cell = row[i]
          if (typeof cell === "bigint") row[i] = fromSqlite(cell)
          else if (typeof cell !== "number") bytes += cell?.length ?? 0
          else if (exceeds64Bits(cell) && !params.includes(cell)) withLargeFloats.add(i)
        }
        if (++rowCount > resultRowsMax) throw new Error(`the result has more than ${resultRowsMax} rows. Add a LIMIT`)
        if (bytes > resultMibMax * 2 ** 20)
          throw new Error(`the result is larger than ${resultMibMax} MiB. Add a LIMIT, or select fewer columns`)
        rows.push(row)
      }
      const columns = statement.columns()
      const computed = columns.find(({ column }, i) => column === null && withLargeFloats.has(i))
      if (computed !== undefined) refuseLargeInputs(this.db, this.layouts, { params, sql }, computed.name)
      return { columns: columns.map(({ name }) => name), rows }
    })
  }

  /** Must be called when a table becomes unreadable, because a statement is checked only when it is prepared. */
  forgetStatements(): void {
    this.prepared.clear()
  }

  private prepare({ params, sql }: BoundStatement): Select {
    let statement: Select
    try {
      statement = this.db.prepare(sql)
    } catch (error) {
      if (error instanceof Error) error.message += this.knownNames(sql, error.message)
      throw error
    }
    // The first word is not enough, because a statement that begins with WITH can also write.
    if (!statement.readonly) throw new Error("only SELECT is allowed, and this statement writes")
    refuseReads(this.own, { params: params.map(toSqlite), sql }, this.unreadable())
    if (this.prepared.size === preparedMax) this.prepared.clear()
    this.prepared.set(sql, statement.raw().safeIntegers())
    return statement
  }

  private knownNames(sql: string, problem: string): string {
    if (problem.startsWith("no such table")) {
      const names = this.layouts.flatMap(({ name, search }) => (search.length > 0 ? [name, searchTableOf(name)] : name))
      return names.length === 0 ? "; there are no tables" : `; the tables are ${names.join(", ")}`
    }
    if (!/^(?:no such|cannot join using) column/.test(problem)) return ""
    return this.layouts
      .filter(({ name }) => mentions(sql, name))
      .map((layout) => `; the columns of ${layout.name} are ${columnNamesOf(layout).join(", ")}`)
      .join("")
  }
}
