/** Rewrites parts of a statement. Each result column keeps the name that it has in the statement as written. */
import type { Conversion } from "./conversions.ts"
import { quoted } from "./names.ts"
import type { Span } from "./text/operands.ts"

/** The call of a conversion around an operand. */
export interface Call extends Span {
  /**
   * `strftime` converts the results of SQLite's date functions, which is faster than a call of JavaScript for each row.
   * `subquery` turns a compound SELECT into a subquery, whose ORDER BY can then have calls.
   */
  readonly conversion: Conversion | "strftime" | "subquery"
  /** The argument of the call, if that is not the operand as it is written: a text, or another part of the statement. */
  readonly text?: string | Span | undefined
  /** The column that the conversion's error message names. */
  readonly column: string
}

/** The name of the SQL function that applies a conversion. */
export const functionOf = (conversion: string): string => `reefkv_${conversion}`

/**
 * The subquery that yields a list's members. JSON cannot hold bytes, so bytes are passed as a hex string inside an
 * array.
 *
 * The result of `iif` has no type affinity, like a parameter and unlike the column `value`. SQLite therefore converts
 * it to the type of the left operand, and can use that operand's index.
 */
const members = "select iif(type = 'array', unhex(value ->> 0), value) from json_each(?)"

/** The space separates the call from a keyword, as in `between'2027'`. */
const openingOf = ({ conversion }: Call): string => {
  if (conversion === "subquery") return " select * from ("
  return conversion === "strftime" ? " strftime('%Y-%m-%dT%H:%M:%fZ'," : ` ${functionOf(conversion)}(`
}

const closingOf = ({ column, conversion }: Call): string =>
  conversion === "strftime" || conversion === "subquery" ? ") " : `,'${column.replaceAll("'", "''")}')`

/**
 * Adds the calls, and turns the `?` at each offset of `lists` into the subquery of a list's members. Each column of
 * `unnamed` that this changes gets its original text as an alias. Of two calls with the same span, the first is the outer.
 */
export const rewritten = (
  sql: string,
  calls: ReadonlyArray<Call>,
  lists: ReadonlyArray<number>,
  unnamed: ReadonlyArray<Span>
): string => {
  if (calls.length === 0 && lists.length === 0) return sql
  // Calls can be nested and share an offset. The sorts are stable, so the inner call opens last and closes first.
  const outerFirst = calls.toSorted((a, b) => a.start - b.start || b.end - a.end)
  const offsets = [...calls.map(({ start }) => start), ...lists]
  const changed = unnamed.filter(({ end, start }) => offsets.some((at) => start <= at && at < end))
  const closings = (all: ReadonlyArray<Call>) =>
    all.toReversed().map((call) => ({ at: call.end, text: closingOf(call), replaced: 0 }))
  const edits = [
    ...closings(outerFirst.filter(({ conversion }) => conversion !== "subquery")),
    ...changed.map(({ end, start }) => ({ at: end, text: ` as ${quoted(sql.slice(start, end))} `, replaced: 0 })),
    ...closings(outerFirst.filter(({ conversion }) => conversion === "subquery")),
    ...outerFirst.map((call) => ({ at: call.start, text: openingOf(call), replaced: 0 })),
    ...calls.flatMap(({ end, start, text }) =>
      text === undefined ? [] : { at: start, text: textOf(sql, text, calls), replaced: end - start }
    ),
    ...lists.map((at) => ({ at, text: members, replaced: 1 }))
  ]
  let [result, from] = ["", 0]
  for (const { at, replaced, text } of edits.sort((a, b) => a.at - b.at)) {
    result += sql.slice(from, at) + text
    from = at + replaced
  }
  return result + sql.slice(from)
}

/** Returns the text that replaces an operand. A copy of another part of the statement gets the calls of that part. */
const textOf = (sql: string, text: string | Span, calls: ReadonlyArray<Call>): string => {
  if (typeof text === "string") return text
  const { end, start } = text
  const shifted = <Moved extends Span>(span: Moved): Moved => ({
    ...span,
    start: span.start - start,
    end: span.end - start
  })
  const inner = calls
    .filter((call) => start <= call.start && call.end <= end)
    .map((call) => shifted(typeof call.text === "object" ? { ...call, text: shifted(call.text) } : call))
  return rewritten(sql.slice(start, end), inner, [], [])
}
