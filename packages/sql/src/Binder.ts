/**
 * Binds the parameters of the statements for one SQLite copy. It also refuses or reports comparisons for which SQLite
 * would return wrong rows.
 */
import { errorIn } from "@reefkv/database/internal"
import type { OnEvent } from "@reefkv/database/internal/api"
import { shown } from "@reefkv/format"
import { dateMismatchOf, mayMismatchDates } from "./dateMismatch.ts"
import { withMembership } from "./membership.ts"
import { folded } from "./names.ts"
import { isInvalidDate, isList } from "./parameters.ts"
import type { BoundStatement, Cell, Column, Layout } from "./protocol.ts"
import { checkQuoted, isQuoted } from "./quotedParameters.ts"
import { boundStatementOf } from "./statements.ts"
import { orderedColumnsOf } from "./text/orderedColumns.ts"
import type { StatementText, TableColumn } from "./text/StatementText.ts"
import { StatementTexts } from "./text/StatementTexts.ts"
import type { SqlStatement } from "./types.ts"

export interface Binding {
  /** The SQL text as the caller wrote it, before any rewriting. It decides which tables are built. */
  readonly written: string
  readonly statement: BoundStatement
}

const namesOf = (columns: ReadonlyArray<Column>): Array<string> => [...new Set(columns.map(({ name }) => folded(name)))]

const hasAnyName = (sql: string, names: ReadonlyArray<string>): boolean => {
  if (names.length === 0) return false
  const text = folded(sql)
  return names.some((name) => text.includes(name))
}

export class Binder {
  private readonly texts: StatementTexts
  /**
   * The statements that have been checked for ordering by JSON numbers. That check does not depend on the parameters,
   * so each text is checked once.
   */
  private readonly orderChecked = new WeakSet<StatementText>()
  private readonly onEvent: OnEvent
  private readonly dateNames: ReadonlyArray<string>
  private readonly jsonNumberNames: ReadonlyArray<string>
  /** The mismatches that have been reported, by column and kind. The number of columns bounds this set. */
  private readonly reported = new Set<string>()
  private hasReportedInvalidDate = false

  constructor(layouts: ReadonlyArray<Layout>, onEvent: OnEvent) {
    this.texts = new StatementTexts(layouts)
    this.onEvent = onEvent
    const columns = layouts.flatMap(({ fields, keys }) => [...keys, ...fields])
    this.dateNames = namesOf(columns.filter(({ type }) => type === "date"))
    this.jsonNumberNames = namesOf(columns.filter(({ holdsNumbers }) => holdsNumbers))
  }

  /**
   * Binds each statement. A list in `in (…)` is expanded to its elements only in a template. In a batch it is not,
   * because a query builder writes `in (?)` for a single value, which may be an array.
   */
  bind(statements: ReadonlyArray<SqlStatement>, source: "template" | "batch"): Array<Binding> {
    if (!Array.isArray(statements)) throw errorIn("sql", `the statements must be an array, got ${shown(statements)}`)
    return Array.from(statements, (given: SqlStatement) => {
      const bound = boundStatementOf(given)
      return { written: bound.sql, statement: this.checked(bound, given.params ?? [], source === "template") }
    })
  }

  private checked(bound: BoundStatement, given: ReadonlyArray<unknown>, isTemplate: boolean): BoundStatement {
    const { params, sql } = bound
    const hasObjects = given.some((value) => typeof value === "object")
    if (hasObjects) this.reportInvalidDate(given)
    const quoted = hasObjects ? [...given.keys()].filter((index) => isQuoted(given[index], params[index])) : []
    const hasLists = hasObjects && given.some(isList)
    const hasDates = hasAnyName(sql, this.dateNames) && mayMismatchDates(sql, params)
    const hasJsonNumbers = hasAnyName(sql, this.jsonNumberNames)
    if (quoted.length === 0 && !hasLists && !hasDates && !hasJsonNumbers) return bound

    // The analysis of a similar statement is enough, unless a list is rewritten, which needs the offsets in this exact
    // text.
    const mayRewrite = hasLists && isTemplate
    const text = mayRewrite ? this.texts.of(sql) : this.texts.similarTo(sql)
    if (quoted.length > 0) checkQuoted(text, quoted)
    if (hasDates) this.reportDates(text, params)
    if (hasJsonNumbers) this.reportJsonNumbers(text)
    if (!hasLists) return bound
    const rewritten = mayRewrite ? withMembership(bound, given, text) : undefined
    this.reportLists(text, (index) => isList(given[index]) && !rewritten?.lists.has(index))
    return rewritten?.statement ?? bound
  }

  private reportJsonNumbers(text: StatementText): void {
    if (this.orderChecked.has(text)) return
    this.orderChecked.add(text)
    for (const column of orderedColumnsOf(text).filter(({ holdsNumbers }) => holdsNumbers)) {
      const advice = `Write ${column.name} ->> '$', or give it the type "any" in the option columns`
      this.reportOnce(column, "order", `other values as JSON text, in which 9 is greater than 10. ${advice}`)
    }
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
    for (const { column, comparison } of text.dateComparisons) {
      const other = dateMismatchOf(comparison, params)
      if (other === undefined) continue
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
      if (column === undefined || column.type === "json" || column.type === "any") continue
      const advice = `For its elements, write in (\${list}) in a template, or else in (select value from json_each(?))`
      this.reportOnce(column, "list", `a whole list, as JSON text. ${advice}`)
    }
  }

  private reportOnce({ name, table }: TableColumn, kind: "date" | "list" | "order", problem: string): void {
    const id = JSON.stringify([table, name, kind])
    if (this.reported.has(id)) return
    this.reported.add(id)
    const message = `a SQL query compares ${table}.${name} with ${problem}`
    this.onEvent({ type: "sql-type-mismatch", collection: table, column: name, message })
  }
}
