/**
 * Makes `in (${list})` test membership. The list stays one parameter, so it can have any length, and all lengths share
 * one prepared statement.
 */
import { isBytes } from "./cells.ts"
import { elementOf, isList } from "./parameters.ts"
import type { BoundStatement, Cell, Column } from "./protocol.ts"
import { operandBefore } from "./text/comparisons.ts"
import type { StatementText } from "./text/StatementText.ts"
import { isSyntax } from "./text/tokens.ts"

/**
 * JSON has no bytes, so they are passed as hex in an array. Like a parameter, and unlike the column `value`, the result
 * of `iif` has no affinity. So SQLite converts it to the type of the left operand, and can use that operand's index.
 */
const members = "select /* list */ iif(type = 'array', unhex(value ->> 0), value) from json_each(?)"

const memberOf = (value: unknown): string => {
  const json = String(elementOf(value))
  if (isBytes(value)) return `[${json}]`
  return json.startsWith("[") ? JSON.stringify(json) : json
}

/** The whole list is a member too, because JSON or a string can equal its text. */
const membersOf = (list: Iterable<unknown>, whole: Cell, column: Column | undefined): string => {
  const all = [...Array.from(list, memberOf), JSON.stringify(whole)]
  // A NULL would make `tags not in (${[1, null]})` reject the rows with other lists too.
  return `[${(column?.type === "json" ? all.filter((json) => json !== "null") : all).join()}]`
}

/** `given` has the parameters before their conversion. `lists` has the indexes of those that now mean membership. */
export const withMembership = (
  bound: BoundStatement,
  given: ReadonlyArray<unknown>,
  text: StatementText
): { readonly statement: BoundStatement; readonly lists: ReadonlySet<number> } => {
  const params = [...bound.params]
  const listsByOffset = new Map<number, number>()
  for (const level of text.levels) {
    for (const [at, { inner }] of level.entries()) {
      const mark = inner?.length === 1 && isSyntax(level[at - 1], "in") ? inner[0] : undefined
      if (mark?.parameter === undefined || mark.count !== undefined) continue
      const list = given[mark.parameter]
      if (!isList(list)) continue
      params[mark.parameter] = membersOf(list, params[mark.parameter]!, text.columnOf(operandBefore(level, at - 1)))
      listsByOffset.set(mark.offset, mark.parameter)
    }
  }
  if (listsByOffset.size === 0) return { statement: bound, lists: new Set() }
  const sql = bound.sql.replace(/\?/g, (mark, offset) => (listsByOffset.has(offset) ? members : mark))
  return { statement: { sql, params }, lists: new Set(listsByOffset.values()) }
}

/** SQLite names a result column without an alias after its text. */
export const nameAsWritten = (column: string): string => column.replaceAll(members, "?")
