/**
 * Converts every storable value to and from JSON. A type that JSON lacks is written as an object with a single property
 * whose name is a tag, such as `{ "$bigint": "7" }`. docs/guide/import-export.md lists the tags.
 */

import { isFields, kindOf, shown, valueLimits } from "@reefkv/database"
import { BadInput } from "./FileRow.ts"
import { bytesOf, LongInteger, timeOf } from "./scalars.ts"

const typedArrays = new Map<unknown, new (buffer: ArrayBuffer) => object>(
  [
    Uint8ClampedArray,
    Uint16Array,
    Uint32Array,
    BigUint64Array,
    Int8Array,
    Int16Array,
    Int32Array,
    BigInt64Array,
    Float32Array,
    Float64Array
  ].map((one) => [one.name, one])
)

export const base64Of = ({ buffer, byteLength, byteOffset }: ArrayBufferView): string =>
  Buffer.from(buffer, byteOffset, byteLength).toString("base64")

export const mapFields = (fields: object, change: (part: unknown, name: string) => unknown): Record<string, unknown> =>
  Object.fromEntries(Object.entries(fields).map(([name, part]) => [name, change(part, name)]))

export const toTagged = (value: unknown): unknown => {
  if (value === undefined) return { $undefined: true }
  if (typeof value === "bigint") return { $bigint: String(value) }
  if (Object.is(value, -0)) return { $number: "-0" }
  if (typeof value === "number" && !Number.isFinite(value)) return { $number: String(value) }
  if (typeof value !== "object" || value === null) return value
  if (Array.isArray(value)) return value.map(toTagged)
  if (value instanceof Date) return { $date: value.toJSON() }
  if (value instanceof Map) return { $map: [...value].map(toTagged) }
  if (value instanceof Set) return { $set: [...value].map(toTagged) }
  if (value instanceof RegExp) return { $regexp: [value.source, value.flags] }
  if (value instanceof Error) return { $error: partsOfError(value).map(toTagged) }
  if (value instanceof ArrayBuffer) return { $binary: ["ArrayBuffer", base64Of(new Uint8Array(value))] }
  if (Buffer.isBuffer(value)) return { $binary: ["Buffer", base64Of(value)] }
  if (value instanceof Uint8Array) return { $bytes: base64Of(value) }
  if (ArrayBuffer.isView(value)) return { $binary: [kindOf(value), base64Of(value)] }
  const fields = mapFields(value, toTagged)
  // Wrap any object whose only property begins with a dollar sign. All such names are reserved, so that adding a tag
  // later cannot change the meaning of a file.
  return onlyNameOf(fields)?.startsWith("$") ? { $object: fields } : fields
}

const onlyNameOf = (fields: object): string | undefined => {
  const names = Object.keys(fields)
  return names.length === 1 ? names[0] : undefined
}

/** Returns two objects: the error's non-enumerable properties that are stored, and its enumerable properties. */
const partsOfError = (error: Error): ReadonlyArray<object> => {
  const enumerable = Object.keys(error)
  const hidden = ["name", "message", "stack", "cause", "errors", "code"].filter(
    (name) => name in error && !enumerable.includes(name)
  )
  return [hidden, enumerable].map((names) => Object.fromEntries(names.map((name) => [name, Reflect.get(error, name)])))
}

const errorOf = (parts: ReadonlyArray<unknown>): Error | undefined => {
  if (parts.length !== 2 || !parts.every(isFields)) return undefined
  const error = new Error()
  for (const [i, fields] of parts.entries()) {
    for (const [name, value] of Object.entries(fields)) {
      Object.defineProperty(error, name, { value, writable: true, configurable: true, enumerable: i === 1 })
    }
  }
  return error
}

const binaryOf = ([kind, text]: ReadonlyArray<unknown>): object | undefined => {
  if (typeof text !== "string") return undefined
  const { buffer } = bytesOf(text)
  const TypedArray = typedArrays.get(kind)
  if (TypedArray !== undefined) return new TypedArray(buffer)
  return kind === "ArrayBuffer" ? buffer : kind === "Buffer" ? Buffer.from(buffer) : undefined
}

const ofText = (read: (text: string) => unknown) => (content: unknown) =>
  typeof content === "string" ? read(content) : undefined
const ofList = (read: (list: ReadonlyArray<unknown>) => unknown) => (content: unknown) =>
  Array.isArray(content) ? read(content.map(fromTagged)) : undefined
const isPair = (one: unknown): one is [unknown, unknown] => Array.isArray(one) && one.length === 2

/** The decoder for each tag. A decoder returns undefined if the content is invalid for its tag. */
const readers = new Map<string | undefined, (content: unknown) => unknown>([
  ["$bigint", ofText((text) => (/^-?\d+$/.test(text) ? BigInt(text) : undefined))],
  ["$number", ofText((text) => (/^(-0|NaN|-?Infinity)$/.test(text) ? Number(text) : undefined))],
  ["$date", (content) => (content === null ? new Date(Number.NaN) : ofText(timeOf)(content))],
  ["$bytes", ofText(bytesOf)],
  ["$binary", ofList(binaryOf)],
  ["$map", ofList((pairs) => (pairs.every(isPair) ? new Map(pairs) : undefined))],
  ["$set", ofList((parts) => new Set(parts))],
  [
    "$regexp",
    ofList(([source, flags]) =>
      typeof source === "string" && typeof flags === "string" ? new RegExp(source, flags) : undefined
    )
  ],
  ["$error", ofList(errorOf)],
  ["$object", (content) => (isFields(content) ? mapFields(content, fromTagged) : undefined)]
])

export const isTag = (json: unknown): boolean => {
  const name = isFields(json) ? onlyNameOf(json) : undefined
  return name === "$undefined" || readers.has(name)
}

/** `json` is a result of `parseJson`. */
export const fromTagged = (json: unknown): unknown => {
  if (json instanceof LongInteger) return json.toNumber()
  if (Array.isArray(json)) return json.map(fromTagged)
  if (!isFields(json)) return json
  if (!isTag(json)) return mapFields(json, fromTagged)
  const [[tag, content]] = Object.entries(json) as [[string, unknown]]
  if (tag === "$undefined" && content === true) return undefined
  const value = readers.get(tag)?.(content)
  if (value === undefined) throw new BadInput(`${tag} cannot have the content ${shown(JSON.stringify(content))}`)
  return value
}

/**
 * The deepest JSON that a storable value can have. A map takes three levels for each level of the value. An exported
 * row adds one level, and the tag of an innermost value two.
 */
export const jsonDepthMax = 3 * valueLimits.depthMax + 3

export const tooDeep = `values can be nested ${valueLimits.depthMax} levels deep at most`

/** Checks the text, because the parser and every later step recurse into the value. */
const checkDepth = (text: string): void => {
  let depth = 0
  let isInString = false
  for (let at = 0; at < text.length; at++) {
    const char = text[at]
    if (char === '"') isInString = !isInString
    else if (char === "\\") at++
    else if (isInString) continue
    else if (char === "]" || char === "}") depth--
    else if ((char === "[" || char === "{") && ++depth > jsonDepthMax) throw new BadInput(tooDeep)
  }
}

/** Parses JSON. An integer outside the safe range of a number becomes a LongInteger. */
export const parseJson = (text: string): unknown => {
  if (text.length > jsonDepthMax) checkDepth(text)
  try {
    return /\d{16}/.test(text) ? JSON.parse(text, keepingDigits) : JSON.parse(text)
  } catch (error) {
    throw error instanceof SyntaxError ? new BadInput(`invalid JSON (${error.message})`) : error
  }
}

const keepingDigits = (_: string, value: unknown, { source = "" }: { source?: string } = {}): unknown =>
  typeof value === "number" && !Number.isSafeInteger(value) && /^-?\d+$/.test(source) ? new LongInteger(source) : value
