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
 * The subquery that yields a list's members. JSON cannot hold bytes, so bytes are passed as a hex string inside an
 * array.
 *
 * The result of `iif` has no type affinity, like a parameter and unlike the column `value`. SQLite therefore converts
 * it to the type of the left operand, and can use that operand's index.
 */
const members = "select /* list */ iif(type = 'array', unhex(value ->> 0), value) from json_each(?)"

const memberOf = (value: unknown): string => {
  const json = String(elementOf(value))
  if (isBytes(value)) return `[${json}]`
  return json.startsWith("[") ? JSON.stringify(json) : json
}

/**
 * Returns the list's members as JSON. The text of the whole list is added as a member, because a JSON column or a
 * string can equal that text.
 */
const membersOf = (list: Iterable<unknown>, whole: Cell, column: Column | undefined): string => {
  const all = [...Array.from(list, memberOf), JSON.stringify(whole)]
  // Leave out nulls for a JSON column. A NULL would make `tags not in (${[1, null]})` also reject the rows with other
  // lists.
  return `[${(column?.type === "json" ? all.filter((json) => json !== "null") : all).join()}]`
}

/**
 * Rewrites each `in (?)` whose parameter is a list into a membership test. `given` holds the parameters before their
 * conversion. In the result, `lists` holds the indexes of the rewritten parameters.
 */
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

/** Undoes the rewriting in the name of a result column. SQLite names a column without an alias after its SQL text. */
export const nameAsWritten = (column: string): string => column.replaceAll(members, "?")
