/**
 * Parses numbers, times and bytes from text. Ambiguous text is rejected with a message that says how to resolve the
 * ambiguity.
 */
import { shown } from "@reefkv/database"
import { DateTime, Option } from "effect"
import { BadInput } from "./FileRow.ts"

/** Holds the digits of an integer above 2^53 until it is known whether the field needs a number or a bigint. */
export class LongInteger {
  readonly digits: string

  constructor(digits: string) {
    this.digits = digits
  }

  toNumber(): number {
    const { digits } = this
    const number = Number(digits)
    if (String(number) === digits || (Number.isFinite(number) && BigInt(number) === BigInt(digits))) return number
    throw new BadInput(`${shown(digits)} has more digits than a number can hold. Make the field a bigint or a string`)
  }
}

export interface NumberStyle {
  /** The decimal mark, if the user has stated it. */
  readonly decimal: "point" | "comma" | undefined
  /**
   * True if a point may be a thousands separator. Files delimited by semicolons or tabs often come from countries that
   * write a thousand as 1.000.
   */
  readonly mayGroupByPoints: boolean
  /** What the file's numbers have shown so far. */
  readonly marks?: SeenMarks
}

/** A number with a decimal comma, and a number such as 1.234 whose point was taken as the decimal mark. */
export interface SeenMarks {
  comma?: string
  point?: string
}

const plainNumber = /^[+-]?(\d+\.?\d*|\.\d+)(e[+-]?\d+)?$/i
const groupedBy = {
  point: /^[+-]?[1-9]\d{0,2}([, \u00a0\u202f'’]\d{3})+(\.\d*)?$/,
  comma: /^[+-]?[1-9]\d{0,2}([. \u00a0\u202f'’]\d{3})+(,\d*)?$/
}

/** Reads the text with the given decimal mark. Returns undefined if the other mark is where it cannot group digits. */
const digitsWith = (text: string, decimal: "point" | "comma"): string | undefined => {
  if (groupedBy[decimal].test(text)) {
    return decimal === "point" ? text.replace(/[,\s'’]/g, "") : text.replace(/[.\s'’]/g, "").replace(",", ".")
  }
  return text.includes(decimal === "point" ? "," : ".") ? undefined : text.replace(",", ".")
}

const decimalAdvice = "Add --decimal comma for 1.234,5 or --decimal point for 1,234.5"

/** Returns the number's text without thousands separators and with a point as its decimal mark. */
const plainDigits = (given: string, { decimal, marks = {}, mayGroupByPoints }: NumberStyle): string => {
  const text = given.replace(/^\u2212/, "-")
  if (decimal !== undefined) {
    const digits = digitsWith(text, decimal)
    if (digits !== undefined) return digits
    throw new BadInput(`${shown(given)} is not a number with a decimal ${decimal}`)
  }
  const [withPoint, withComma] = [digitsWith(text, "point"), digitsWith(text, "comma")].map((digits) =>
    digits !== undefined && plainNumber.test(digits) ? digits : undefined
  )
  if (withComma === undefined || withComma === withPoint) return withPoint ?? text
  if (withPoint === undefined) marks.comma ??= given
  else if (!mayGroupByPoints && withPoint === text) marks.point ??= given
  else throw new BadInput(`the decimal mark of ${shown(given)} is ambiguous. ${decimalAdvice}`)
  if (marks.comma === undefined || marks.point === undefined) return withPoint ?? withComma
  throw new BadInput(
    `the decimal mark of ${shown(marks.point)} is ambiguous, because the file also has ${shown(marks.comma)}. ${decimalAdvice}`
  )
}

/**
 * Detects an integer that a spreadsheet has rounded. A spreadsheet saves an integer of 12 or more digits as displayed:
 * 1.23457E+11.
 */
const isRounded = (text: string): boolean => {
  const [, fraction = "", exponent = "0"] = /^[+-]?\d(?:\.(\d+))?E\+(\d+)$/.exec(text) ?? []
  return Number(exponent) >= 11 && Number(exponent) > fraction.length
}

export const numberOf = (given: string, style: NumberStyle): number => {
  if (/^(NaN|-?Infinity)$/.test(given)) return Number(given)
  const text = plainDigits(given, style)
  const number = Number(text)
  if (!plainNumber.test(text) || !Number.isFinite(number)) throw new BadInput(`${shown(given)} is not a number`)
  if (isRounded(text)) {
    throw new BadInput(`a spreadsheet may have rounded ${shown(given)}. Format the column to show all digits`)
  }
  return Number.isSafeInteger(number) || !/^[+-]?\d+$/.test(text) ? number : new LongInteger(text).toNumber()
}

export const bigintOf = (given: string, style: NumberStyle): bigint => {
  const [, digits] = /^([+-]?\d+)(\.0*)?$/.exec(plainDigits(given, style)) ?? []
  if (digits === undefined) throw new BadInput(`${shown(given)} is not an integer with all its digits`)
  return BigInt(digits)
}

export const booleanOf = (text: string): boolean => {
  if (!/^(true|false|t|f|1|0)$/i.test(text)) throw new BadInput(`${shown(text)} is not true, false, t, f, 1 or 0`)
  return /^(true|t|1)$/i.test(text)
}

export const bytesOf = (text: string): Uint8Array<ArrayBuffer> => {
  // Postgres writes a bytea in this way.
  if (/^\\x[\da-f]*$/i.test(text) && text.length % 2 === 0) return new Uint8Array(Buffer.from(text.slice(2), "hex"))
  const bytes = Buffer.from(text, "base64")
  if (bytes.toString("base64") !== text) throw new BadInput(`${shown(text)} is not base64`)
  return new Uint8Array(bytes)
}

const isoTime =
  /^((?:[+-]\d\d)?\d{4}-\d\d-\d\d)(?:[T ](\d?\d):(\d\d)(?::(\d\d)(?:[.,](\d+))?)? ?(Z|UTC|[+-]\d\d(?::?\d\d)?)?)?$/

export const checkTimeZone = (zone: string): void => {
  if (Option.isSome(DateTime.zoneFromString(zone))) return
  throw new BadInput(`--time-zone: ${shown(zone)} is not a zone such as UTC, Europe/Oslo or +01:00`)
}

/** The parts of a time as ISO 8601 writes them. Their ranges are not checked yet. */
export interface TimeParts {
  readonly day: string
  readonly hour: string | undefined
  readonly minute: string | undefined
  readonly second: string | undefined
  readonly fraction: string | undefined
  readonly ownZone: string | undefined
}

export const isoPartsOf = (text: string): TimeParts | undefined => {
  const [, day, hour, minute, second, fraction, ownZone] =
    isoTime.exec(text.replace(/^(\d{4})\/(\d\d)\//, "$1-$2-")) ?? []
  return day === undefined ? undefined : { day, hour, minute, second, fraction, ownZone }
}

/** Parses an ISO date. cellDate.ts parses the other date formats that CSV allows. */
export const timeOf = (text: string, zone?: string): Date => {
  const parts = isoPartsOf(text)
  if (parts === undefined) {
    const problem = /^\d\d?[./-]\d\d?[./-]\d/.test(text)
      ? "has day and month in an unknown order"
      : "is not an ISO date"
    throw new BadInput(`${shown(text)} ${problem}. Write dates as 2024-12-31 or 2024-12-31T23:59:00Z`)
  }
  return instantOf(text, parts, zone)
}

/**
 * Converts the parts to a Date. A day without a time means midnight in `zone`, or in UTC if `zone` is undefined, as
 * with `new Date`. A time needs either its own zone or `zone`.
 */
export const instantOf = (text: string, parts: TimeParts, zone: string | undefined): Date => {
  const { day, hour, minute = "00", second = "00", fraction = "", ownZone: own } = parts
  const clock = `${day}T${(hour ?? "0").padStart(2, "0")}:${minute}:${second}.${fraction.padEnd(3, "0").slice(0, 3)}`
  const inUtc = new Date(`${clock}Z`)
  const offset = own === undefined || /^[ZU]/.test(own) ? "Z" : `${own.slice(0, 3)}:${own.slice(3).slice(-2) || "00"}`
  const time = new Date(clock + offset)
  // Check by a round trip, because `Date` accepts February 30 as a day in March.
  if (inUtc.toJSON() !== `${clock}Z` || Number.isNaN(time.getTime())) {
    throw new BadInput(`${shown(text)} is not a valid date`)
  }
  if (own !== undefined || (zone === undefined && hour === undefined)) return time
  if (zone === undefined)
    throw new BadInput(`${shown(text)} has no time zone. Add --time-zone, such as UTC or Europe/Oslo`)
  const zoned = DateTime.makeZoned(inUtc, {
    timeZone: zone,
    adjustForTimeZone: true,
    disambiguation: hour === undefined ? "compatible" : "reject"
  })
  if (Option.isSome(zoned)) return DateTime.toDateUtc(zoned.value)
  throw new BadInput(`${shown(text)} occurs twice or never in ${zone}, because the clocks change. Add its UTC offset`)
}
