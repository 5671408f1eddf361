/**
 * What people type to find keys and indexed values. An index does not store the types of its fields, so a text without quotes
 * stands for every value that it can mean: `7` is the number, the bigint and the text. In quotes it is only the text.
 */
import { invalidArgument, type KvError } from "@reefkv/wire/internal/KvError"
import { Effect } from "effect"
import { type KeyPart, packKey, problemOf } from "../key.ts"
import { join, type Range, tuplesWith } from "../layout.ts"
import { shown } from "../shown.ts"
import { parsePart } from "./forPeople.ts"

export interface Typed {
  /** Without its quotes and escapes. */
  readonly text: string
  readonly isQuoted: boolean
}

/** One meaning of a typed text. */
export interface Meaning {
  readonly type: string
  /** The packed part. Undefined if the text names no single value. */
  readonly exact: Uint8Array | undefined
  /** The packed parts that match if no other part follows: a day matches all its times. */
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

/** The parts of `["ada", 7]` or `ada, 7`. `types` are those of the key; there are none for counters. */
export const typedKey = (input: string, types: ReadonlyArray<string>): Effect.Effect<ReadonlyArray<Typed>, KvError> => {
  const text = input.trim()
  const isList = text.startsWith("[")
  // A key of one text can contain commas.
  if (!isList && text !== "" && types.join() === "string") return Effect.succeed([typedValue(text)])
  const parts: Array<Typed> = []
  for (let rest = isList ? text.slice(1).replace(/\]$/, "") : text; rest.trim() !== ""; ) {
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

/** Indexes have dates as their milliseconds. A time without a zone is in UTC, as the rows are shown. */
const ofTime = (text: string): ReadonlyArray<Meaning> => {
  const [, day, minute, second, fraction, zone = "Z"] = isoTime.exec(text.replace(/^new Date\("(.*)"\)$/, "$1")) ?? []
  if (day === undefined) return []
  const ms = Date.parse(`${day}T${minute ?? "00:00"}${second ?? ":00"}${fraction ?? ""}${zone}`)
  // `Date` takes February 30 for a day in March.
  if (Number.isNaN(ms) || !new Date(day).toISOString().startsWith(day)) return []
  const lengthMs = fraction ? 1 : second ? 1_000 : minute ? 60_000 : 86_400_000
  return [{ type: "number", exact: packKey([ms]), range: { start: packKey([ms]), end: packKey([ms + lengthMs]) } }]
}

/** `ad*` matches the texts that begin with `ad`. */
const ofText = ({ isQuoted, text }: Typed): ReadonlyArray<Meaning> => {
  if (isQuoted || !text.endsWith("*") || !text.isWellFormed()) return ofPart("string", text)
  // A packed text ends with a zero byte, and UTF-8 has no byte 0xff.
  const start = packKey([text.slice(0, -1)]).subarray(0, -1)
  return [{ type: "string", exact: undefined, range: { start, end: join(start, Uint8Array.of(0xff)) } }]
}

const decimal = /^[+-]?((\d+(\.\d*)?|\.\d+)(e[+-]?\d+)?|Infinity)$/i
/** The null of the tuple layer. An index of several fields has it for a field that the row lacks. */
const absent = exactly("null", Uint8Array.of(0))

/** With `type`, only the meanings of that type. Their ranges do not overlap. `fold` gives the form in which an index has a text. */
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
