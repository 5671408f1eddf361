/**
 * Builds the search table of one table in steps, between which other statements and changes can run.
 *
 * After each transaction, the index has exactly the table's rows up to the rowid that its triggers name. The triggers
 * are in the file. So any process keeps the index right, even if it never searches, and can continue a build.
 */
import { searchTableOf } from "../names.ts"
import type { Statements } from "./Statements.ts"
import type { TableSql } from "./tableSql.ts"

const rowsPerStep = 2_048
const [rowidMin, rowidMax] = [-(2n ** 63n), 2n ** 63n - 1n]

export class SearchIndex {
  /** True once this thread has seen that the index has all rows. */
  isComplete = false
  private readonly statements: Statements
  private readonly name: string
  private readonly sql: NonNullable<TableSql["search"]>
  private readonly hasTriggers: boolean

  constructor(statements: Statements, table: string, sql: NonNullable<TableSql["search"]>, hasTriggers: boolean) {
    this.statements = statements
    this.name = searchTableOf(table)
    this.sql = sql
    this.hasTriggers = hasTriggers
  }

  /** Adds the next rows, and returns whether the index is complete. */
  extend(): boolean {
    const { sql, statements } = this
    statements.db.exec(sql.create)
    const from = this.rowid(sql.lastIndexed) ?? rowidMin
    const to = this.rowid(sql.rowidAfter, from, rowsPerStep) ?? rowidMax
    statements.of(sql.add).run(from, to)
    if (this.hasTriggers) statements.db.exec(sql.triggers(to))
    this.isComplete = to === rowidMax
    return this.isComplete
  }

  /** Creates the triggers again, after the table was replaced by one with the same rows and rowids. */
  reattach(): void {
    if (this.statements.hasTable(this.name)) this.extend()
  }

  drop(): void {
    this.statements.db.exec(this.sql.drop)
    this.isComplete = false
  }

  private rowid(sql: string, ...params: ReadonlyArray<unknown>): bigint | null | undefined {
    return this.statements.of(sql).pluck().safeIntegers().get(params) as bigint | null | undefined
  }
}
