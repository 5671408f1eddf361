/**
 * Parses the date in a CSV cell. A spreadsheet saves dates in their display format. The parser never guesses the order
 * of day and month, or the century.
 */
import { shown } from "@reefkv/database"
import { BadInput } from "./FileRow.ts"
import type { DateOrder, ImportOptions } from "./options.ts"
import { instantOf, isoPartsOf, type TimeParts } from "./scalars.ts"

/** No valid date is longer. The limit keeps the patterns from backtracking through a long text. */
const dateCharsMax = 100

const months = "january february march april may june july august september october november december".split(" ")
const weekdays = "sunday monday tuesday wednesday thursday friday saturday".split(" ")

// The patterns expect lower-case input with single spaces.
const weekdayPattern = /\b(sun|mon|tue|wed|thu|fri|sat)(?:day|s|sday|nesday|r|rs|rsday|urday)?\b\.?/
const clockPart = String.raw`(?<hour>\d\d?)(?:(?<mark>[:.])(?<minute>\d\d)(?:\k<mark>(?<second>\d\d)(?:[.,](?<fraction>\d+))?)?|(?= ?[ap]))`
const zonePart = String.raw`(?:utc|gmt)?(?<offset>[+-]\d\d(?::?\d\d)?)|(?<utc>z|utc|gmt)`
const timePattern = new RegExp(String.raw`,? (?:at )?${clockPart}(?: ?(?<half>[ap])\.? ?m\.?)?(?: ?(?:${zonePart}))?$`)

const dayPart = String.raw`(?<day>\d\d?)(?:st|nd|rd|th)?`
const namePart = String.raw`(?<name>[a-z]{3,})\.?`
const yearPart = String.raw`(?<year>\d{4}|\d\d)`
const gap = "(?:[.,/-] ?| )"
const datePatterns = [
  String.raw`(?<first>\d\d?)(?<mark>[./-]) ?(?<second>\d\d?)\k<mark> ?${yearPart}`,
  String.raw`(?<year>\d{4})(?<mark>[./-]) ?(?<month>\d\d?)\k<mark> ?(?<day>\d\d?)`,
  `${dayPart}(?: of |${gap})?${namePart}${gap}?${yearPart}`,
  `${namePart}${gap}?${dayPart}${gap}${yearPart}`,
  String.raw`(?<year>\d{4})${gap}${namePart}${gap}${dayPart}`
].map((pattern) => new RegExp(String.raw`^${pattern}\.?$`))

type Groups = Readonly<Record<string, string | undefined>>

const notADate = (cell: string): BadInput =>
  new BadInput(
    /^\d{5}([.,]\d+)?$/.test(cell)
      ? `${shown(cell)} may be a spreadsheet's count of days. Format the column as a date`
      : `${shown(cell)} is not a date in a known form. Write dates as 2024-12-31, 31 Dec 2024 or 2024-12-31T23:59:00Z`
  )

const monthAndDayOf = (cell: string, { day, first, month, name, second }: Groups, order: DateOrder | undefined) => {
  if (month !== undefined) return [month, day]
  if (name !== undefined) {
    const at = months.findIndex((one) => one.startsWith(name))
    if (at < 0) throw notADate(cell)
    return [at + 1, day]
  }
  // Even an unambiguous date such as 31/12/2024 is refused, so that the need for the flag does not depend on which days
  // a file contains.
  if (order === undefined) {
    throw new BadInput(
      `${shown(cell)} has day and month in an unknown order. Add --date-order dmy for 31/12/2024 or --date-order mdy for 12/31/2024`
    )
  }
  const parts = order === "mdy" ? [first, second] : [second, first]
  if (Number(parts[0]) <= months.length) return parts
  throw new BadInput(`${shown(cell)} is not a valid date with --date-order ${order}`)
}

/** Returns the day as 2024-12-31. `date` is the cell without its weekday and time. */
const dayOf = (cell: string, date: string, order: DateOrder | undefined): string => {
  const groups = datePatterns.find((pattern) => pattern.test(date))?.exec(date)?.groups
  if (groups?.year === undefined) throw notADate(cell)
  if (groups.year.length === 2) {
    throw new BadInput(`${shown(cell)} has a two-digit year. Format the column to show all four digits`)
  }
  return [groups.year, ...monthAndDayOf(cell, groups, order)].map((part) => String(part).padStart(2, "0")).join("-")
}

const clockOf = (
  cell: string,
  { fraction, half, hour, minute, offset, second, utc }: Groups
): Omit<TimeParts, "day"> => {
  const clock = { hour, minute, second, fraction, ownZone: utc === undefined ? offset : "Z" }
  if (half === undefined) return clock
  const hours = Number(hour)
  if (hours < 1 || hours > 12) throw new BadInput(`${shown(cell)} has AM or PM, so its hour must be 1 to 12`)
  return { ...clock, hour: String((hours % 12) + (half === "p" ? 12 : 0)) }
}

const dateOf = (cell: string, dateOrder: DateOrder | undefined, timeZone: string | undefined): Date => {
  const iso = isoPartsOf(cell)
  if (iso !== undefined) return instantOf(cell, iso, timeZone)
  if (cell.length > dateCharsMax) throw notADate(cell)
  // `\s` also matches the narrow no-break space that some programs put before AM and PM.
  const text = cell.toLowerCase().replace(/\s+/g, " ")
  const [, weekday] = weekdayPattern.exec(text) ?? []
  const rest = text.replace(weekdayPattern, "").replace(/^[, ]+/, "")
  // Reject 10:00-11:00, because it may be a time span instead of a time with a UTC offset.
  if (/(?: \d\d?[:.]\d\d|m\.?)-\d\d(?::\d\d)?$/.test(rest)) throw notADate(cell)
  const time = timePattern.exec(rest)
  const day = dayOf(cell, rest.slice(0, time?.index).replace(/[, ]+$/, ""), dateOrder)
  const instant = instantOf(cell, { day, ...clockOf(cell, time?.groups ?? {}) }, timeZone)
  // A weekday that does not fit reveals a typing error or a wrong --date-order.
  if (weekday === undefined || weekdays[new Date(day).getUTCDay()]?.startsWith(weekday)) return instant
  throw new BadInput(`${shown(cell)} is read as ${day}, which is another day of the week`)
}

/**
 * True if the cell is a valid date in `order`. It parses in UTC, so that a missing zone or an hour skipped by daylight
 * saving does not affect the result.
 */
const fitsOrder = (cell: string, order: DateOrder): boolean => {
  try {
    dateOf(cell, order, "UTC")
    return true
  } catch (error) {
    if (error instanceof BadInput) return false
    throw error
  }
}

export const cellDateOf = (
  cell: string,
  { dateOrder, timeZone }: Pick<ImportOptions, "dateOrder" | "timeZone">
): Date => {
  try {
    return dateOf(cell, dateOrder, timeZone)
  } catch (error) {
    if (!(error instanceof BadInput) || dateOrder === undefined) throw error
    const other = dateOrder === "dmy" ? "mdy" : "dmy"
    if (fitsOrder(cell, dateOrder) || !fitsOrder(cell, other)) throw error
    throw new BadInput(`${error.message}. It fits --date-order ${other}`, undefined, other)
  }
}
