/**
 * Detects comparisons of a date column that would give wrong rows. A date column holds ISO text, with a `T` between
 * date and time. SQLite's date functions put a space there, which sorts before every stored time of that day.
 */
import type { Cell } from "./protocol.ts"
import type { Comparison } from "./text/comparisons.ts"
import { isSyntax, splitAtCommas, type Token, type Tokens } from "./text/tokens.ts"

/** True for a number with at least five digits. A shorter number may be a year, which compares correctly as text. */
const isLongNumber = (cell: Cell | undefined): boolean =>
  (typeof cell === "number" || typeof cell === "bigint") &&
  Number.isFinite(Number(cell)) &&
  Math.abs(Number(cell)) >= 10_000

/** A cheap pre-check, so that most statements need not be searched for comparisons. */
export const mayMismatchDates = (sql: string, params: ReadonlyArray<Cell>): boolean =>
  params.some(isLongNumber) || /datetime|current_timestamp|unixepoch|julianday|%s|\d{5}|\d[_e]\d/i.test(sql)

const cellAt = (token: Token | undefined, params: ReadonlyArray<Cell>): Cell | undefined => {
  if (token?.parameter !== undefined) return params[token.parameter]
  return token?.kind === "number" ? Number(token.text.replaceAll("_", "")) : token?.text
}

const startOfDay = /^(?:start of \w+|current_date|\d{4}-\d\d-\d\d(?:[t ][0:.]+z?)?)$/i
const wholeDays = /^(?:[+-]?\d* +(?:day|month|year)s?|weekday \d|floor|ceiling)$/i

/**
 * Whether `datetime` with these arguments returns a midnight. Only the last token of each modifier is examined, because
 * it holds the unit, even in `'-' || ? || ' days'`.
 */
const isMidnight = (args: Tokens, params: ReadonlyArray<Cell>): boolean =>
  splitAtCommas(args).reduce((wasMidnight: boolean, arg) => {
    const text = String(cellAt(arg.at(-1), params))
    return (
      (arg.length === 2 && arg[0]?.text === "date") || startOfDay.test(text) || (wasMidnight && wholeDays.test(text))
    )
  }, false)

/** Describes the right operand if comparing a date column with it gives wrong rows. Returns undefined otherwise. */
export const dateMismatchOf = ({ operator, right }: Comparison, params: ReadonlyArray<Cell>): string | undefined => {
  const [first, second] = right
  if (right.some((token) => isSyntax(token, "||"))) return undefined
  if (first?.kind !== "name") return isLongNumber(cellAt(first, params)) ? "a number" : undefined
  if (first.text === "current_timestamp") return first.text
  const args = second?.inner
  if (args === undefined) return undefined
  // A midnight that is written with a space sorts exactly between two days, so `>=` and `<` give the right rows.
  if (first.text === "datetime")
    return [">=", "<"].includes(operator) && isMidnight(args, params) ? undefined : "datetime()"
  const isSeconds = first.text === "strftime" && args[0]?.text === "%s"
  return isSeconds || first.text === "unixepoch" || first.text === "julianday" ? "a number" : undefined
}
