/** Reads all keys of a database as bytes, below the code that a comparison tests. */

import { unpackAny } from "../../../../../packages/database/src/format/key.ts"
import { decodeRow, decodeValue, encodeValue } from "../../../../../packages/database/src/index.ts"
import { show } from "./show.ts"
import { isRealTime } from "./way.ts"

export const queueName = "jobs"
/** The keys of that queue's rows and of locks. Their values hold timestamps and stacks, so they are decoded. */
const withTimestamps = /^\["(jobs", 0|", 1|", 3)\b/
const shape = /^\["\w+", 2\]$/

/** The keys that programs write through `db.raw`, and index entries, which can hold a null. */
const noTuple = /^(\w|%02(?!jobs)\w+%00%15%01)/

/** Raw keys, and the rows and index entries of collections. Other keys hold times, or change in the background. */
const comparedOnRealTime = /^(\w|%02(?!jobs)\w+%00(%14|%15%01))/

const latin1 = (bytes: Uint8Array): string => Buffer.from(bytes).toString("latin1")

const printable = (bytes: Uint8Array): string =>
  latin1(bytes).replace(/[^ -$&-~]/g, (character) => `%${character.charCodeAt(0).toString(16).padStart(2, "0")}`)

/**
 * Leaves out the records of migration steps and of indexed types, which the previous release lacks. As an accepted
 * difference, they would end the comparison of each program at its first migration or index.
 */
const withoutNewRecords = (bytes: Uint8Array): Uint8Array => {
  const { steps, types, ...rest } = decodeValue(bytes)
  return steps === undefined && types === undefined ? bytes : encodeValue(rest)
}

const lineOf = (key: Uint8Array, value: Uint8Array | undefined): string => {
  if (noTuple.test(printable(key))) return `${printable(key)} = ${value === undefined ? "deleted" : printable(value)}`
  const parts = unpackAny(key, [])
  if (value === undefined) return `${show(parts)} = deleted`
  if (shape.test(show(parts))) return `${show(parts)} = ${printable(withoutNewRecords(value))}`
  if (!isRealTime && !withTimestamps.test(show(parts))) return `${show(parts)} = ${printable(value)}`
  const { encoded, ...header } = decodeRow(value)
  return `${show(parts)} = ${show([header, decodeValue(encoded)])}`
}

/** Returns a function that lists the keys that have changed since its last call. */
export const storedChanges = (db): (() => Promise<Array<string>>) => {
  let before = new Map<string, string>()
  return async () => {
    const all = await db.raw.snapshot().scan({}).toArray()
    const entries = all.filter(([key]) => !isRealTime || comparedOnRealTime.test(printable(key)))
    const now = new Map<string, string>(entries.map(([key, value]) => [latin1(key), latin1(value)]))
    const changed = [...new Set([...now.keys(), ...before.keys()])].filter((key) => now.get(key) !== before.get(key))
    const bytesOf = (text?: string) => (text === undefined ? undefined : Buffer.from(text, "latin1"))
    const lineIn = (values: Map<string, string>, key: string) => lineOf(bytesOf(key), bytesOf(values.get(key)))
    const isShown = (key: string) =>
      !shape.test(lineIn(now, key).split(" = ")[0]) || lineIn(now, key) !== lineIn(before, key)
    const lines = changed
      .sort()
      .filter(isShown)
      .map((key) => lineIn(now, key))
    before = now
    return lines
  }
}
