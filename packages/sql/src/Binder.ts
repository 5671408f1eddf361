/** Binds the statements for one copy, and refuses or reports the comparisons that SQLite would answer wrongly. */
import { errorIn } from "@reefkv/database/internal"
import type { OnEvent } from "@reefkv/database/internal/api"
import { shown } from "@reefkv/format"
import { dateMismatchOf, mayMismatchDates } from "./dateMismatch.ts"
import { mayHoldLists, withMembership } from "./membership.ts"
import { folded } from "./names.ts"
import { isInvalidDate, isList } from "./parameters.ts"
import type { BoundStatement, Cell, Layout } from "./protocol.ts"
import { checkQuoted, isQuoted } from "./quotedParameters.ts"
import { boundStatementOf } from "./statements.ts"
import { StatementText, type TableColumn } from "./text/StatementText.ts"
import type { SqlStatement } from "./types.ts"

export interface Binding {
  /** The caller's text, which decides what tables are built. */
  readonly written: string
  readonly statement: BoundStatement
}

export class Binder {
  private readonly layouts: ReadonlyArray<Layout>
  private readonly onEvent: OnEvent
  private readonly dateNames: ReadonlyArray<string>
  /** At most two entries for each column. */
  private readonly reported = new Set<string>()
  private hasReportedInvalidDate = false

  constructor(layouts: ReadonlyArray<Layout>, onEvent: OnEvent) {
    this.layouts = layouts
    this.onEvent = onEvent
    const dates = layouts.flatMap(({ fields, keys }) => [...keys, ...fields]).filter(({ type }) => type === "date")
    this.dateNames = [...new Set(dates.map(({ name }) => folded(name)))]
  }

  /** Only a template's list means membership. A query builder writes `in (?)` for one value, which can be an array. */
  bind(statements: ReadonlyArray<SqlStatement>, source: "template" | "batch"): Array<Binding> {
    if (!Array.isArray(statements)) throw errorIn("sql", `the statements must be an array, got ${shown(statements)}`)
    return Array.from(statements, (given: SqlStatement) => {
      const bound = boundStatementOf(given)
      return { written: bound.sql, statement: this.checked(bound, given.params ?? [], source === "template") }
    })
  }

  private checked(bound: BoundStatement, given: ReadonlyArray<unknown>, isTemplate: boolean): BoundStatement {
    const { params, sql } = bound
    this.reportInvalidDate(given)
    const quoted = given.flatMap((value, index) => (isQuoted(value, params[index]) ? index : []))
    const hasLists = given.some(isList)
    const hasDates = mayMismatchDates(sql, params) && this.namesDate(folded(sql))
    if (quoted.length === 0 && !hasLists && !hasDates) return bound

    const text = new StatementText(sql, this.layouts)
    if (quoted.length > 0) checkQuoted(text, quoted)
    if (hasDates) this.reportDates(text, params)
    if (!hasLists) return bound
    const rewritten = isTemplate ? withMembership(bound, given, text) : undefined
    this.reportLists(text, (index) => isList(given[index]) && !rewritten?.lists.has(index))
    return rewritten?.statement ?? bound
  }

  private namesDate(foldedSql: string): boolean {
    return this.dateNames.some((name) => foldedSql.includes(name))
  }

  private reportInvalidDate(given: ReadonlyArray<unknown>): void {
    if (this.hasReportedInvalidDate) return
    const index = given.findIndex((value) => (isList(value) ? [...value].some(isInvalidDate) : isInvalidDate(value)))
    if (index === -1) return
    this.hasReportedInvalidDate = true
    const message = `parameter ${index + 1} of a SQL query has an invalid Date, which is bound as NULL and equals no value. Check the date first, or pass null`
    this.onEvent({ type: "sql-invalid-date", message })
  }

  private reportDates(text: StatementText, params: ReadonlyArray<Cell>): void {
    for (const comparison of text.comparisons) {
      const other = dateMismatchOf(comparison, params)
      const column = other === undefined ? undefined : text.columnOf(comparison.left)
      if (column?.type !== "date") continue
      const advice = `Bind a Date, as in ${column.name} > \${date}, or write unixepoch(${column.name}) > unixepoch('now', '-1 hour')`
      this.reportOnce(
        column,
        "date",
        `${other}, which gives wrong rows, because dates are ISO text with a T. ${advice}`
      )
    }
  }

  private reportLists(text: StatementText, isWholeList: (parameter: number) => boolean): void {
    for (const { left, operator, right } of text.comparisons) {
      const parameter = operator === "in" && right.length === 1 ? right[0]?.parameter : undefined
      const column = parameter !== undefined && isWholeList(parameter) ? text.columnOf(left) : undefined
      if (column === undefined || mayHoldLists(column)) continue
      const advice = `For its elements, write in (\${list}) in a template, or else in (select value from json_each(?))`
      this.reportOnce(column, "list", `a whole list, as JSON text. ${advice}`)
    }
  }

  private reportOnce({ name, table }: TableColumn, kind: "date" | "list", problem: string): void {
    const id = JSON.stringify([table, name, kind])
    if (this.reported.has(id)) return
    this.reported.add(id)
    const message = `a SQL query compares ${table}.${name} with ${problem}`
    this.onEvent({ type: "sql-type-mismatch", collection: table, column: name, message })
  }
}
