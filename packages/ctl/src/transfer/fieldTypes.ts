/** Uses a schema to find the types of the values in a file, which itself has only text or JSON. */

import {
  type AnyCollection,
  anything,
  elementIn,
  fieldIn,
  inputOutlineOf,
  isFields,
  memoized,
  type Option,
  type Outline,
  shownPath,
  variantsOf
} from "@reefkv/database"
import { BadInput } from "./FileRow.ts"
import { fromMongo } from "./mongoJson.ts"
import type { CellType } from "./options.ts"
import { LongInteger, timeOf } from "./scalars.ts"
import { fromTagged, isTag, mapFields } from "./taggedJson.ts"

export const outlineIn = (definition: AnyCollection | undefined): Outline =>
  (definition && inputOutlineOf(definition.schema)) ?? anything

/**
 * Returns the outline of a field. Returns undefined if the schema has a closed list of fields that does not include
 * `name`.
 */
export const fieldOf = (outline: Outline, name: string): Outline | undefined => {
  const objects = outline().filter((option) => option.type === "object")
  const isOpen = objects.length === 0 || objects.some(({ isLoose }) => isLoose)
  return fieldIn(objects, name) ?? (isOpen ? anything : undefined)
}

export const allows = (outline: Outline, value: null | undefined): boolean =>
  outline().some((option) => option.type === "literal" && option.value === value)

const typeOf = (option: Option): CellType | "unknown" => {
  if (option.type === "any") return option.isDate ? "date" : "unknown"
  if (option.type !== "literal" && option.type !== "primitive") return "json"
  const type = typeof (option.type === "literal" ? option.value : option.samples[0])
  return type === "string" || type === "number" || type === "boolean" || type === "bigint" ? type : "unknown"
}

/** Returns the types that the outline allows, ignoring null and undefined. */
export const typesOf = memoized(
  (outline: Outline): ReadonlyArray<CellType | "unknown"> => [
    ...new Set(
      outline()
        .filter((option) => option.type !== "literal" || (option.value ?? null) !== null)
        .map(typeOf)
    )
  ]
)

/**
 * Returns the cell type for an outline, or undefined if it is ambiguous. A union of numbers, booleans and containers is
 * read as JSON, which tells them apart. A union of text and any other type is ambiguous.
 */
export const typeIn = (outline: Outline): CellType | undefined => {
  const [first, ...others] = typesOf(outline)
  if (first === "unknown" || others.includes("unknown")) return undefined
  return others.length === 0 ? first : first === "string" || others.includes("string") ? undefined : "json"
}

export interface JsonStyle {
  /**
   * If true, type tags are decoded everywhere. Otherwise they are decoded only where the schema expects a type that
   * JSON lacks.
   */
  readonly hasTags: boolean
  readonly timeZone: string | undefined
}

/** Converts JSON from other programs to the dates, bigints, sets and maps that the schema expects. */
export const typedJson = (
  json: unknown,
  outline: Outline,
  style: JsonStyle,
  path: ReadonlyArray<unknown> = []
): unknown => {
  const types = typesOf(outline)
  const only = types.length === 1 ? types[0] : undefined
  const has = (type: Option["type"]) => outline().some((option) => option.type === type)
  try {
    if (json instanceof LongInteger) return types.includes("bigint") ? BigInt(json.digits) : json.toNumber()
    if (only === "date" && typeof json === "string") return timeOf(json, style.timeZone)
    if (only === "bigint" && (Number.isSafeInteger(json) || (typeof json === "string" && /^-?\d+$/.test(json)))) {
      return BigInt(String(json))
    }
    const unwrapped = has("object") ? undefined : fromMongo(json, types)
    if (unwrapped !== undefined) return unwrapped
    if (isTag(json) && (style.hasTags || !(has("object") || types.includes("unknown")))) return fromTagged(json)
  } catch (error) {
    throw error instanceof BadInput && path.length > 0 ? new BadInput(`${shownPath(path)}: ${error.message}`) : error
  }
  if (Array.isArray(json)) {
    const type = has("set") && !has("array") ? "set" : "array"
    const parts = json.map((part, i) => typedJson(part, elementIn(outline, type, i), style, [...path, i]))
    return type === "set" ? new Set(parts) : parts
  }
  if (!isFields(json)) return json
  const isMap = has("map") && !has("object")
  const variants = variantsOf(outline, json)
  const fields = mapFields(json, (part, name) =>
    typedJson(part, (isMap ? elementIn(outline, "map") : fieldIn(variants, name)) ?? anything, style, [...path, name])
  )
  return isMap ? new Map(Object.entries(fields)) : fields
}
