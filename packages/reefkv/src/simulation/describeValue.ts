/**
 * Short texts for the values in a story. The texts are part of a run's hash, so they must be the same on every runtime,
 * which rules out `util.inspect`. Getters of a value are never called.
 */
import { types } from "node:util"

const lengthMax = 100
const itemsMax = 6
const depthMax = 4

export const shortened = (text: string, most = lengthMax): string =>
  text.length <= most ? text : `${text.slice(0, most - 1).toWellFormed()}…`

/** Describes the arguments of a call. Functions are left out, because the story shows what they do. */
export const describeArguments = (values: ReadonlyArray<unknown>): string => {
  const described = values.filter((value) => typeof value !== "function").map((value) => describe(value, 0))
  while (described.at(-1) === "undefined") described.pop()
  return shortened(described.join(", "))
}

export const describeValue = (value: unknown): string => shortened(describe(value, 0))

export const isError = (value: unknown): value is Error => value instanceof Error || types.isNativeError(value)

/** The name and the reason of an error. Its message is left out, because each runtime has its own words. */
export const errorName = (error: unknown): string => {
  if (!isError(error)) return describeValue(error)
  return shortened("reason" in error && typeof error.reason === "string" ? `${error.name} ${error.reason}` : error.name)
}

export const errorText = (error: unknown): string =>
  isError(error) ? `${errorName(error)}: ${error.message}` : describeValue(error)

const describe = (value: unknown, depth: number): string => {
  if (typeof value === "string") return JSON.stringify(shortened(value))
  if (typeof value === "bigint") return `${value}n`
  if (typeof value === "function") return "function"
  if (typeof value !== "object" || value === null) return String(value)
  if (types.isDate(value)) return value.toJSON() ?? "Invalid Date"
  if (types.isUint8Array(value)) return describeBytes(value)
  if (isError(value)) return errorName(value)
  if (value instanceof AbortSignal) return "AbortSignal"
  if (depth >= depthMax) return "…"
  const inner = (item: unknown): string => describe(item, depth + 1)
  if (Array.isArray(value)) return `[${listed(value, value.length, inner)}]`
  if (types.isSet(value)) return `Set [${listed(value, value.size, inner)}]`
  if (types.isMap(value)) return `Map [${listed(value, value.size, inner)}]`
  const tag = Object.prototype.toString.call(value).slice("[object ".length, -1)
  if (tag !== "Object") return tag
  const keys = Object.keys(value)
  const field = (key: string): string => {
    const property = Object.getOwnPropertyDescriptor(value, key)
    return `${key}: ${property?.get === undefined ? inner(property?.value) : "getter"}`
  }
  return keys.length === 0 ? "{}" : `{ ${listed(keys, keys.length, field)} }`
}

const listed = <A>(items: Iterable<A>, count: number, describeItem: (item: A) => string): string => {
  const texts: Array<string> = []
  for (const item of items) {
    if (texts.length === itemsMax) return `${texts.join(", ")}, … ${count - itemsMax} more`
    texts.push(describeItem(item))
  }
  return texts.join(", ")
}

const describeBytes = (bytes: Uint8Array): string =>
  bytes.length <= lengthMax && bytes.every((byte) => byte >= 0x20 && byte < 0x7f)
    ? `bytes ${JSON.stringify(String.fromCharCode(...bytes))}`
    : `${bytes.length} bytes`

export const describeTime = (ms: number): string =>
  ms < 1_000 ? `${Math.round(ms)} ms` : `${Number((ms / 1_000).toFixed(1))} s`
