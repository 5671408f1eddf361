/** Uses a schema to find the types of the values in a file, which itself has only text or JSON. */

import {
  type AnyCollection,
  anything,
  elementIn,
  type Form,
  fieldIn,
  isAny,
  isFields,
  isSimple,
  knownTreeOf,
  memoized,
  type SchemaNode,
  shownPath,
  variantsOf
} from "@reefkv/database"
import { BadInput } from "./FileRow.ts"
import { fromMongo } from "./mongoJson.ts"
import type { CellType } from "./options.ts"
import { LongInteger, timeOf } from "./scalars.ts"
import { fromTagged, isTag, mapFields } from "./taggedJson.ts"

export const treeIn = (definition: AnyCollection | undefined): SchemaNode =>
  (definition && knownTreeOf(definition.schema)) ?? anything

/**
 * Returns the node of a field. Returns undefined if the schema has a closed list of fields that does not include
 * `name`.
 */
export const fieldOf = (node: SchemaNode, name: string): SchemaNode | undefined => {
  const objects = node.inputs.filter((option) => option.type === "object")
  const isOpen = objects.length === 0 || objects.some(({ isLoose }) => isLoose)
  return fieldIn(objects, name) ?? (isOpen ? anything : undefined)
}

export const allows = (node: SchemaNode, value: null | undefined): boolean =>
  node.inputs.some((option) => option.isLiteral && option.literal === value)

const typeOf = (input: Form): CellType | "unknown" => {
  const { type } = input
  if (type === "string" || type === "number" || type === "boolean" || type === "bigint" || type === "date") return type
  return isAny(input) || isSimple(input) ? "unknown" : "json"
}

/** Returns the types that the node allows, ignoring null and undefined. */
export const typesOf = memoized(
  (node: SchemaNode): ReadonlyArray<CellType | "unknown"> => [
    ...new Set(node.inputs.filter(({ type }) => type !== "null" && type !== "undefined").map(typeOf))
  ]
)

/**
 * Returns the cell type for a node, or undefined if it is ambiguous. A union of numbers, booleans and containers is
 * read as JSON, which tells them apart. A union of text and any other type is ambiguous.
 */
export const typeIn = (node: SchemaNode): CellType | undefined => {
  const [first, ...others] = typesOf(node)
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
  node: SchemaNode,
  style: JsonStyle,
  path: ReadonlyArray<unknown> = []
): unknown => {
  const types = typesOf(node)
  const only = types.length === 1 ? types[0] : undefined
  const has = (type: Form["type"]) => node.inputs.some((option) => option.type === type)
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
    const parts = json.map((part, i) => typedJson(part, elementIn(node, type, i), style, [...path, i]))
    return type === "set" ? new Set(parts) : parts
  }
  if (!isFields(json)) return json
  const isMap = has("map") && !has("object")
  const variants = variantsOf(node, json)
  const fields = mapFields(json, (part, name) =>
    typedJson(part, (isMap ? elementIn(node, "map") : fieldIn(variants, name)) ?? anything, style, [...path, name])
  )
  return isMap ? new Map(Object.entries(fields)) : fields
}
