/** Which fields and values a schema knows, in the same terms for all libraries. inputOutlineOf.ts reads it from their schemas. */

import type { Part } from "./Part.ts"
import { isFields } from "./withDefaults.ts"

/** Parts are read when they are needed, because a recursive schema has no end. */
export type Outline = () => ReadonlyArray<Option>

/** A value fits one of the options of its outline. Intersections are options too: their fields add up in the same way. */
export type Option = Kind & {
  /** A transform makes the stored value from this input, and may change it again in a second run. */
  readonly isMade?: boolean
  /** The outermost part of the schema at this place. */
  readonly part?: Part
  /** Its only transforms are those of the library that trim a text or change its case. */
  readonly isTidied?: boolean
}

type Kind =
  | ObjectOption
  | { readonly type: "array"; readonly first: ReadonlyArray<Outline>; readonly rest: Outline }
  | { readonly type: "map" | "set"; readonly rest: Outline }
  /** A literal, or a member of an enum. */
  | { readonly type: "literal"; readonly value: unknown }
  /** All values with the type of the samples, apart from checks. */
  | { readonly type: "primitive"; readonly samples: readonly [unknown, unknown] }
  /** Nothing is known, so all of the value counts as known to the schema. `isDate` is only for reading files. */
  | { readonly type: "any"; readonly isDate?: boolean }

export interface ObjectOption {
  readonly type: "object"
  readonly fields: ReadonlyMap<string, Outline>
  /** The outline of a record's values. */
  readonly rest?: Outline
  /** The schema passes on the fields that it does not know. */
  readonly isLoose?: boolean
}

export const anything: Outline = () => [{ type: "any" }]

export const oneOf =
  (outlines: ReadonlyArray<Outline>): Outline =>
  () =>
    outlines.flatMap((outline) => outline())

const objectsIn = (outline: Outline) => outline().filter((option) => option.type === "object")

/** Undefined unless the outline has literals alone. */
const literalsIn = (outline: Outline | undefined): Array<unknown> | undefined => {
  const options = outline?.() ?? []
  const values = options.flatMap((option) => (option.type === "literal" ? [option.value] : []))
  return values.length > 0 && values.length === options.length ? values : undefined
}

/** The options that can describe an object. Of a discriminated union that is the one with its tag, or none. */
export const variantsOf = (outline: Outline, value: Record<string, unknown>): ReadonlyArray<ObjectOption> => {
  const objects = objectsIn(outline)
  const [first, second] = objects
  if (first === undefined || second === undefined) return objects
  for (const name of first.fields.keys()) {
    const tags = objects.map(({ fields }) => literalsIn(fields.get(name)))
    const all = tags.flat()
    if (tags.includes(undefined) || new Set(all).size < all.length) continue
    // A tag can have a default.
    if (value[name] !== undefined) return objects.filter((_, i) => tags[i]?.includes(value[name]))
  }
  return objects
}

/** Undefined if none of the variants knows the field. */
export const fieldIn = (variants: ReadonlyArray<ObjectOption>, name: string): Outline | undefined => {
  const [only] = variants
  if (only !== undefined && variants.length === 1) return only.fields.get(name) ?? only.rest
  const found = variants.flatMap(({ fields, rest }) => fields.get(name) ?? rest ?? [])
  return found.length === 0 ? undefined : oneOf(found)
}

/** The outline of the elements of an array, a map or a set. */
export const elementIn = (outline: Outline, type: "array" | "map" | "set", index = 0): Outline => {
  const found: Array<Outline> = []
  for (const option of outline()) {
    if (option.type !== type || !("rest" in option)) continue
    found.push((option.type === "array" ? option.first[index] : undefined) ?? option.rest)
  }
  return found.length === 0 ? anything : found.length === 1 ? (found[0] as Outline) : oneOf(found)
}

export const isOpen = (outline: Outline): boolean => outline().some(({ type }) => type === "any")

export const isMade = (outline: Outline): boolean => outline().some((option) => option.isMade === true)

/** Whether only a wider schema allows the value: it is a new member of an enum or of a union, or null. */
export const isForeign = (outline: Outline, value: unknown): boolean => {
  if (value === undefined || isOpen(outline)) return false
  if (isFields(value)) return objectsIn(outline).length > 1 && variantsOf(outline, value).length === 0
  if (typeof value === "object" && value !== null) return false
  const options = outline()
  const fits = (option: Option) =>
    option.type === "literal"
      ? option.value === value
      : option.type === "primitive" && typeof option.samples[0] === typeof value
  if (options.some(fits)) return false
  // Any other type is from before a change of the schema, which needs a migration.
  return value === null || options.some((option) => option.type === "literal" && typeof option.value === typeof value)
}

/** How deep a sample of a recursive schema goes. */
const sampleDepthMax = 8

/** A value that the schema probably takes. Each `attempt` chooses other options. */
export const sampleOf = (outline: Outline, attempt: number, depth = 0): unknown => {
  const options = outline()
  const mayBeAbsent = options.some((one) => one.type === "literal" && one.value === undefined)
  if (depth > sampleDepthMax || (depth > 0 && mayBeAbsent)) return undefined
  const option = options[attempt % options.length]
  if (option?.type === "literal") return option.value
  if (option?.type === "primitive") return option.samples[attempt % 2]
  if (option?.type === "array") return option.first.map((element) => sampleOf(element, attempt, depth + 1))
  if (option?.type !== "object")
    return option?.type === "map" ? new Map() : option?.type === "set" ? new Set() : undefined
  const fields = Array.from(option.fields, ([name, field]) => [name, sampleOf(field, attempt, depth + 1)])
  return Object.fromEntries(fields.filter(([, sample]) => sample !== undefined))
}
