/**
 * An outline describes which input fields and values a schema knows, in the same form for all schema libraries.
 * inputOutlineOf.ts builds the outline of a schema.
 */

import type { Part } from "../libraries/Part.ts"
import { isFields } from "./Fields.ts"

/**
 * Returns the alternatives for one value. It is a function so that nested outlines are built lazily, because a
 * recursive schema is infinite.
 */
export type Outline = () => ReadonlyArray<Option>

/**
 * One alternative of an outline. A value must fit at least one option. The sides of an intersection are options too,
 * because their known fields combine just as those of a union do.
 */
export type Option = Kind & {
  /**
   * True if a transform computes the stored value from this input. Running the schema on its own output may then change
   * the value again.
   */
  readonly hasTransform?: boolean
  /** The outermost part of the schema at this position. */
  readonly part?: Part
  /** True if the only transforms are the library's own functions that trim a string or change its case. */
  readonly isTidied?: boolean
  /** True if the library converts other values to this type. */
  readonly isCoercing?: boolean
  /** True if the option is a side of an intersection. */
  readonly isSide?: boolean
  /** True if a function gets the input first, and may read fields that the option does not list. */
  readonly isPreprocessed?: boolean
}

type Kind =
  | ObjectOption
  | { readonly type: "array"; readonly first: ReadonlyArray<Outline>; readonly rest: Outline }
  | { readonly type: "map" | "set"; readonly rest: Outline }
  /** A literal, or a member of an enum. */
  | { readonly type: "literal"; readonly value: unknown }
  /** Any value of the same primitive type as the samples. Further checks of the schema are ignored. */
  | { readonly type: "primitive"; readonly samples: readonly [unknown, unknown] }
  /**
   * The schema says nothing about the value, so all of its parts count as known. `isDate` is used only when files are
   * imported.
   */
  | { readonly type: "any"; readonly isDate?: boolean }

export interface ObjectOption {
  readonly type: "object"
  readonly fields: ReadonlyMap<string, Outline>
  /** The outline of a record's values. */
  readonly rest?: Outline
  /** True if the schema keeps the fields that it does not know, instead of stripping them. */
  readonly isLoose?: boolean
}

const any: ReadonlyArray<Option> = [{ type: "any" }]
export const anything: Outline = () => any

const oneOf =
  (outlines: ReadonlyArray<Outline>): Outline =>
  () =>
    outlines.flatMap((outline) => outline())

const objectOptionsOf = (outline: Outline) => outline().filter((option) => option.type === "object")

/** Returns the literal values of an outline, or undefined if it has any option that is not a literal. */
const literalsIn = (outline: Outline | undefined): Array<unknown> | undefined => {
  const options = outline?.() ?? []
  const values = options.flatMap((option) => (option.type === "literal" ? [option.value] : []))
  return values.length > 0 && values.length === options.length ? values : undefined
}

/**
 * Returns the options that can describe the object. In a discriminated union, that is only the option with the object's
 * tag, if there is one.
 */
export const variantsOf = (outline: Outline, value: Record<string, unknown>): ReadonlyArray<ObjectOption> => {
  const options = outline()
  if (options.length === 1 && options[0]?.type === "object") return options as ReadonlyArray<ObjectOption>
  const objects = objectOptionsOf(outline)
  const [first, second] = objects
  if (first === undefined || second === undefined) return objects
  for (const name of first.fields.keys()) {
    const tags = objects.map(({ fields }) => literalsIn(fields.get(name)))
    const all = tags.flat()
    if (tags.includes(undefined) || new Set(all).size < all.length) continue
    // An absent tag selects no option, because the tag can have a default.
    if (value[name] !== undefined) return objects.filter((_, i) => tags[i]?.includes(value[name]))
  }
  return objects
}

/** Returns whether `stored` is an object that can be of the same member of a union as `value`. */
export const isSameVariant = (outline: Outline, stored: unknown, value: Record<string, unknown>): boolean => {
  const variants = variantsOf(outline, value)
  if (!isFields(stored) || objectOptionsOf(outline).length === 0) return isFields(stored)
  return variantsOf(outline, stored).some((one) => variants.includes(one))
}

/** Returns whether each of two objects has only the declared fields of some members of a union, and no member fits both. */
export const areOtherMembers = (outline: Outline, a: unknown, b: unknown): boolean => {
  const objects = objectOptionsOf(outline)
  if (objects.length < 2 || objects.some(({ isSide }) => isSide) || !isFields(a) || !isFields(b)) return false
  const membersOf = (value: Record<string, unknown>) => {
    const declared = Object.keys(value).filter((name) => value[name] !== undefined && fieldIn(objects, name))
    return objects.filter((one) => declared.every((name) => fieldIn([one], name)))
  }
  const [ours, theirs] = [membersOf(a), membersOf(b)]
  return ours.length > 0 && theirs.length > 0 && !ours.some((one) => theirs.includes(one))
}

/** Returns the outline of a field, or undefined if none of the variants knows the field. */
export const fieldIn = (variants: ReadonlyArray<ObjectOption>, name: string): Outline | undefined => {
  const [only] = variants
  if (variants.length <= 1) return only?.fields.get(name) ?? only?.rest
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

const isAny = ({ type }: Option): boolean => type === "any"

export const isOpen = (outline: Outline): boolean => outline().some(isAny)

export const hasTransform = (outline: Outline): boolean => outline().some((option) => option.hasTransform === true)

/**
 * Returns whether the value probably comes from a newer, wider schema: it is an unknown member of an enum or of a
 * union, or an unexpected null.
 */
export const isForeign = (outline: Outline, value: unknown): boolean => {
  if (value === undefined || isOpen(outline)) return false
  if (isFields(value)) return objectOptionsOf(outline).length > 1 && variantsOf(outline, value).length === 0
  if (typeof value === "object" && value !== null) return false
  const options = outline()
  const fits = (option: Option) =>
    option.type === "literal"
      ? option.value === value
      : option.type === "primitive" && typeof option.samples[0] === typeof value
  if (options.some(fits)) return false
  // A value of an entirely different type does not count. It predates a change of the schema that needs a migration.
  return value === null || options.some((option) => option.type === "literal" && typeof option.value === typeof value)
}

/** How deep a sample of a recursive schema goes. */
const sampleDepthMax = 8

/** Returns a value that the schema probably accepts. Each `attempt` chooses different options. */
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
