/**
 * Makes an existing table equal to a snapshot: it compares each cell, writes the rows that differ, and at the end
 * deletes the rows that the snapshot lacks. It assumes nothing about the table's rows, which may be outdated, incomplete
 * or from another database. Triggers keep the search index in step.
 */
import type { Cell } from "../protocol.ts"
import type { SearchIndex } from "./SearchIndex.ts"
import type { Statements } from "./Statements.ts"
import type { TableSql } from "./tableSql.ts"

/** Beyond this share of changed rows, building the search index again is cheaper than updating it. */
const changedShareMax = 1 / 32
/** So few changes are cheap in any table. */
const cheapChanges = 1_000

type Sql = NonNullable<TableSql["comparison"]>

export class Comparison {
  private readonly statements: Statements
  private readonly sql: Sql
  private readonly put: TableSql["rows"]["put"]
  private readonly search: SearchIndex | undefined
  private readonly matches = new Map<number, string>()
  private changesLeft: number
  private seenRows = 0
  /**
   * The rowids of the current page. Those of earlier pages are in a temporary table, which bounds their memory. A bitset
   * would not do, because numeric keys are rowids and can be far apart.
   */
  private rowids: Array<string> = []

  constructor(statements: Statements, sql: Sql, put: TableSql["rows"]["put"], search: SearchIndex | undefined) {
    this.statements = statements
    this.sql = sql
    this.put = put
    this.search = search
    statements.db.exec(sql.begin)
    this.changesLeft = Math.max(cheapChanges, changedShareMax * statements.cell<number>(sql.count))
  }

  /** Compares `count` rows of the snapshot. */
  add(cells: ReadonlyArray<Cell>, count: number): void {
    let [sameRows, rowids] = this.match(cells, count)
    if (sameRows < count) {
      this.beforeChanges(count - sameRows)
      this.statements.of(this.put(count)).run(cells)
      rowids = this.match(cells, count)[1]
    }
    this.rowids.push(rowids)
    this.seenRows += count
  }

  endPage(): void {
    this.statements.of(this.sql.see).run(`[${this.rowids}]`)
    this.rowids = []
  }

  finish(): void {
    const { sql, statements } = this
    const unseenRows = statements.cell<number>(sql.count) - this.seenRows
    if (unseenRows !== 0) {
      this.beforeChanges(unseenRows)
      statements.db.exec(sql.removeUnseen)
    }
    statements.db.exec(sql.end)
  }

  private match(cells: ReadonlyArray<Cell>, count: number): [sameRows: number, rowids: string] {
    if (!this.matches.has(count)) this.matches.set(count, this.sql.match(count))
    return this.statements.of(this.matches.get(count)!).raw().get(cells) as [number, string]
  }

  private beforeChanges(rows: number): void {
    this.changesLeft -= rows
    if (this.changesLeft >= 0) return
    this.search?.drop()
    this.changesLeft = Number.POSITIVE_INFINITY
  }
}
