/**
 * Parses what users enter to search for keys and indexed values. An index does not store the types of its fields, so an
 * unquoted text stands for every value that it can mean: `7` matches the number, the bigint and the string. In quotes
 * it matches only the string.
 */
import { invalidArgument, type KvError } from "@reefkv/wire"
import { Effect } from "effect"
import { type KeyPart, packKey, problemOf } from "../../format/key.ts"
import { join, type Range, tuplesWith } from "../../format/layout.ts"
import { shown } from "../../format/shown.ts"
import { parsePart } from "./forPeople.ts"

export interface Typed {
  /** The text with its quotes removed and its escapes resolved. */
  readonly text: string
  readonly isQuoted: boolean
}

/** One interpretation of an entered text. */
export interface Meaning {
  readonly type: string
  /** The value as a packed key part. Undefined if the text does not name a single value, such as `ad*`. */
  readonly exact: Uint8Array | undefined
  /**
   * The range of packed values that match if this is the last part of the search. For example, a date matches all times
   * of that day.
   */
  readonly range: Range
}

const inQuotes = String.raw`"(?:[^"\\]|\\.)*"|'(?:[^'\\]|\\.)*'`
const onlyQuoted = new RegExp(`^(?:${inQuotes})$`, "s")
const nextPart = new RegExp(String.raw`^\s*(${inQuotes}|[^,"'\s][^,]*)\s*(?:,|$)`, "s")
const escapes: Readonly<Record<string, string>> = { b: "\b", f: "\f", n: "\n", r: "\r", t: "\t", 0: "\0" }

const unescaped = (text: string): string =>
  text.replace(/\\(u[0-9a-fA-F]{4}|x[0-9a-fA-F]{2}|.)/gs, (_, code: string) =>
    code.length > 1 ? String.fromCharCode(Number.parseInt(code.slice(1), 16)) : (escapes[code] ?? code)
  )

export const typedValue = (input: string): Typed => {
  const text = input.trim()
  return onlyQuoted.test(text) ? { text: unescaped(text.slice(1, -1)), isQuoted: true } : { text, isQuoted: false }
}

/**
 * Splits an entered key, such as `["ada", 7]` or `ada, 7`, into its parts. `types` are the types of the collection's
 * key, and are empty for counters.
 */
export const typedKey = (input: string, types: ReadonlyArray<string>): Effect.Effect<ReadonlyArray<Typed>, KvError> => {
  const text = input.trim()
  const isList = text.startsWith("[")
  // If the key is a single string, do not split the input, because the string can contain commas.
  if (!isList && text !== "" && types.join() === "string") return Effect.succeed([typedValue(text)])
  const parts: Array<Typed> = []
  for (let rest = isList ? text.slice(1).replace(/\]$/, "") : text; rest.trim() !== "";) {
    const [read, part] = nextPart.exec(rest) ?? []
    if (read === undefined || part === undefined) {
      const why = `its part ${parts.length + 1} is empty, or its quotes do not match`
      return Effect.fail(invalidArgument(`${shown(input)} is no key: ${why}. Write a key like ["ada", 7]`))
    }
    parts.push(typedValue(part))
    rest = rest.slice(read.length)
  }
  return Effect.succeed(parts)
}

const exactly = (type: string, exact: Uint8Array): Meaning => ({ type, exact, range: tuplesWith(exact) })

const ofPart = (type: string, part: KeyPart | undefined): ReadonlyArray<Meaning> =>
  part === undefined || problemOf(part) !== undefined ? [] : [exactly(type, packKey([part]))]

const isoTime = /^(\d{4}-\d\d-\d\d)(?:[T ](\d\d:\d\d)(:\d\d)?(\.\d{1,3})?(Z|[+-]\d\d:\d\d)?)?$/

/**
 * Interprets a text as an ISO date or time, which an index stores as milliseconds. A time without a zone is read as
 * UTC, the zone in which rows are shown.
 */
const ofTime = (text: string): ReadonlyArray<Meaning> => {
  const [, day, minute, second, fraction, zone = "Z"] = isoTime.exec(text.replace(/^new Date\("(.*)"\)$/, "$1")) ?? []
  if (day === undefined) return []
  const ms = Date.parse(`${day}T${minute ?? "00:00"}${second ?? ":00"}${fraction ?? ""}${zone}`)
  // Reject an invalid day. `Date` would silently turn February 30 into a day in March.
  if (Number.isNaN(ms) || !new Date(day).toISOString().startsWith(day)) return []
  const lengthMs = fraction ? 1 : second ? 1_000 : minute ? 60_000 : 86_400_000
  return [{ type: "number", exact: packKey([ms]), range: { start: packKey([ms]), end: packKey([ms + lengthMs]) } }]
}

/** `ad*` matches the texts that begin with `ad`. */
const ofText = ({ isQuoted, text }: Typed): ReadonlyArray<Meaning> => {
  if (isQuoted || !text.endsWith("*") || !text.isWellFormed()) return ofPart("string", text)
  // Drop the zero byte that ends a packed string, to get a prefix. Appending 0xff gives an upper bound, because UTF-8
  // never contains that byte.
  const start = packKey([text.slice(0, -1)]).subarray(0, -1)
  return [{ type: "string", exact: undefined, range: { start, end: join(start, Uint8Array.of(0xff)) } }]
}

const decimal = /^[+-]?((\d+(\.\d*)?|\.\d+)(e[+-]?\d+)?|Infinity)$/i
/** The tuple encoding of null. An index on several fields stores it for a field that the row lacks. */
const absent = exactly("null", Uint8Array.of(0))

/**
 * Returns the possible meanings of an entered text, whose ranges do not overlap. If `type` is given, returns only the
 * meanings of that type. `fold` converts a string to the form in which the index stores it.
 */
export const meaningsOf = (typed: Typed, type?: string, fold = (text: string) => text): ReadonlyArray<Meaning> => {
  const { isQuoted, text } = typed
  const asText = ofText({ isQuoted, text: fold(text) })
  if (type === "string" || (type === undefined && isQuoted)) return asText
  return [
    ...asText,
    ...ofTime(text),
    ...(decimal.test(text) ? ofPart("number", Number(text)) : []),
    ...["bigint", "boolean", "bytes"].flatMap((one) => ofPart(one, parsePart(text, one))),
    ...(text === "null" || text === "undefined" ? [absent] : [])
  ].filter((meaning) => type === undefined || meaning.type === type)
}
