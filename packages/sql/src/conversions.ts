/**
 * Converts an operand to the encoding of the column with which it is compared, or throws if it has no such form. The
 * caller's thread applies these functions to parameters. For any other operand, the statement is rewritten to call them
 * in SQLite, so both give the same rows.
 */
import { bigintOfKey, cellOfBigint, dateOfKey, keyOfBigint, keyOfDate } from "./orderKeys.ts"
import type { Cell } from "./protocol.ts"
import { toSqlite } from "./thread/integers.ts"
import { timestampOf } from "./timestamps.ts"

const shortened = (cell: Cell): string => (typeof cell === "string" ? `'${cell.slice(0, 60)}'` : String(cell))

/** Words that other databases read as a time, and the text of an invalid Date. */
const wordsForTimes = /^(?:now|today|tomorrow|yesterday|invalid date)$/i
/** Text such as '202' is the prefix of a decade, and sorts correctly as it is. */
const startOfYear = /^\d{1,3}$/
/** An upper bound for all times that begin with a prefix, such as '2027-03~'. */
const endOfPrefix = /^\d{4}[\dT:.-]*[zZ~\x7f-\uffff]+$/
const numeric = /^-?\d+(?:\.\d+)?(?:e[+-]\d+)?$/
/** A smaller number can only be a year, or a bound before all dates. */
const firstNumberBeyondYears = 10_000

/** The spellings of `toISOString` and of `date()`. In a join, `toDate` runs for each pair of rows, so they come first. */
const usualSpelling = /^\d{4}-\d\d-\d\d(?:T(?:[01]\d|2[0-3]):\d\d:\d\d\.\d{3}Z)?$/

const toDate = (cell: Cell, column: string): Cell => {
  if (typeof cell === "string" && usualSpelling.test(cell)) return cell.endsWith("Z") ? cell : `${cell}T00:00:00.000Z`
  if (typeof cell === "string" && startOfYear.test(cell)) return cell
  // A number can arrive as text, because SQLite's planner applies the column's affinity to constant arguments.
  if (typeof cell === "number" || typeof cell === "bigint" || (typeof cell === "string" && numeric.test(cell))) {
    const year = Math.trunc(Number(cell))
    // A placeholder such as 0 or -1 already sorts before all dates.
    if (Math.abs(year) < firstNumberBeyondYears)
      return year <= 0 ? cell : `${String(year).padStart(4, "0")}-01-01T00:00:00.000Z`
    const advice = "Pass a Date, or compare numbers, as in unixepoch(at) > unixepoch('now', '-1 hour')"
    throw new Error(`the date ${column} is compared with the number ${cell}, whose unit is unknown. ${advice}`)
  }
  if (typeof cell !== "string") return cell
  const time = timestampOf(cell)
  // With its finer digits at the end, the text sorts between two milliseconds and equals neither.
  if (time !== undefined) return time.iso + time.finerDigits
  // Keep a placeholder such as '' or 'never', which spells no time.
  if (!/\d/.test(cell) && !wordsForTimes.test(cell)) return cell
  if (endOfPrefix.test(cell)) return cell
  const advice = "Pass a Date, ISO text such as '2027-03-01T09:00:00Z', or datetime('now')"
  throw new Error(`the date ${column} is compared with ${shortened(cell)}, which is no ISO timestamp. ${advice}`)
}

/** For an equality in which text can also match other text, such as the label in `coalesce(at, 'in 2 days')`. */
const toDateOrLabel = (cell: Cell, column: string): Cell =>
  typeof cell === "string" && timestampOf(cell) === undefined ? cell : toDate(cell, column)

/** Gives text that is compared with a Date the spelling of that Date. Other values, such as labels, stay as they are. */
export const toTimestamp = (cell: Cell): Cell => {
  const time = typeof cell === "string" && cell.includes("-") ? timestampOf(cell) : undefined
  return time === undefined ? cell : time.iso + time.finerDigits
}

export const numberRefusal = (name: string): string =>
  `${name} is a number in an unknown unit, but is compared with a Date. Pass a number, such as date.getTime()`

const toComputedTime = (cell: Cell): Cell => {
  if (typeof cell === "number" || typeof cell === "bigint" || (typeof cell === "string" && /^\d{9,}$/.test(cell)))
    throw new Error(numberRefusal("an expression"))
  return toTimestamp(cell)
}

export const toBigint = (cell: Cell): Cell =>
  typeof cell === "string" && /^[+-]?\d+$/.test(cell) ? cellOfBigint(BigInt(cell)) : cell

const toBoolean = (cell: Cell, column: string): Cell => {
  if (typeof cell !== "string" || !/^(?:true|false)$/i.test(cell)) return cell
  throw new Error(`the boolean ${column} is compared with the text '${cell}'. Write ${cell} without quotes`)
}

export const plainValueAdvice = (column: string): string =>
  `Write ${column} ->> '$' for its plain value, or give it the type "any" in the option columns`

/** Returns the type of the value that the text spells in JSON, or undefined if it is no JSON. */
const jsonTypeOf = (text: string): string | undefined => {
  try {
    return typeof JSON.parse(text)
  } catch {
    return undefined
  }
}

/** A JSON column holds a number as a number, whereas `json()` and `->` return its text. */
const toJsonNumber = (cell: Cell): Cell =>
  typeof cell === "string" && jsonTypeOf(cell) === "number" ? Number(cell) : cell

/** In a union, the text '7' could mean the number or the string. */
const toJson = (cell: Cell, column: string): Cell => {
  if (typeof cell !== "string" || ![undefined, "number"].includes(jsonTypeOf(cell))) return cell
  const problem = `${column} is compared with ${shortened(cell)}, but holds JSON, in which a string has quotes`
  throw new Error(`${problem}. ${plainValueAdvice(column)}`)
}

export const conversions = {
  date: toDate,
  label: toDateOrLabel,
  bigint: toBigint,
  boolean: toBoolean,
  json: toJson,
  number: toJsonNumber,
  /** Turns a whole REAL into an INTEGER just before it becomes text, so that the text is "7" and not "7.0". */
  whole: toSqlite,
  timestamp: toTimestamp,
  computed_time: toComputedTime,
  date_key: keyOfDate,
  date_of_key: dateOfKey,
  bigint_key: keyOfBigint,
  bigint_of_key: bigintOfKey
}

export type Conversion = keyof typeof conversions
