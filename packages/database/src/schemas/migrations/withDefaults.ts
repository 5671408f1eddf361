/**
 * Adds to a stored value the defaults that its schema has gained since the value was written. Only absent fields are
 * taken from the schema. The stored fields are already its output, and must not be transformed again.
 */

import { eachElement } from "../../format/indexPaths.ts"
import { copyOf } from "../../format/values.ts"
import { partOf } from "../libraries/libraries.ts"
import { andThen, type Field, type LazyPart, memoized, outputFor, type Part, type Schema } from "../libraries/Part.ts"
import { type Fields, isFields } from "../structure/Fields.ts"
import { basicTypeOf } from "../structure/Output.ts"
import { isUnchecked, mayHaveDefaults } from "../structure/parts.ts"
import { deepCopyOf } from "../values/copies.ts"

/**
 * The parts that were added to a value, with their paths and the objects that hold them. All elements of an array share
 * one path.
 */
export type Added = Array<readonly [path: ReadonlyArray<string>, part: unknown, holder?: Fields]>

/** A path as a linked list that starts at the last step, so that adding a step copies nothing. */
type Trail = { readonly step: string; readonly parent: Trail } | undefined

const stepsTo = (trail: Trail): Array<string> => (trail === undefined ? [] : [...stepsTo(trail.parent), trail.step])

/**
 * Adds the defaults in place, and returns the value. Returns a promise only if the schema is asynchronous. No transform
 * runs for a value that lacks nothing. With `computes`, the transforms of objects run anyway, to get the fields that
 * they add.
 */
export const withDefaults = (schema: Schema, row: unknown, added?: Added, computes = false): unknown => {
  if (isCompleteCheckOf(schema)(row)) return row
  return filled(schema, row, added, computes)
}

/**
 * The slow path of `withDefaults`. It is a separate function because the variables that its closures capture are
 * allocated on entry, which would slow down the fast path.
 */
const filled = (schema: Schema, row: unknown, added: Added | undefined, computes: boolean): unknown => {
  const pending: Array<unknown> = []
  const inWholeRow: Array<() => void> = []
  const add = (value: unknown, output: unknown, parent: Trail, ifRefused?: () => void): void => {
    const adding = andThen(output, (ready) =>
      ready === undefined ? ifRefused?.() : addAbsent(value, ready, added, parent)
    )
    if (adding instanceof Promise) pending.push(adding)
  }
  /** `isRefused` is true if the schema has refused an enclosing value, as it does if that has a converted field. */
  const fill = (part: Part, value: unknown, parent: Trail, isRefused: boolean): void => {
    if (typeof value !== "object" || value === null || !mayHaveDefaults(part)) return
    const fillRefused = () => (part.isOpaque || part.hasTransform ? undefined : fillParts(part, value, parent, true))
    if (!runsAsWhole(part)) fillParts(part, value, parent, isRefused)
    else if (!isIncomplete(part, value, computes, true)) return
    else if (part.schema !== undefined) add(value, outputFor(part.schema, deepCopyOf(value)), parent, fillRefused)
    else if (isRefused) fillRefused()
    else inWholeRow.push(fillRefused)
  }
  const fillParts = (part: Part, value: object, parent: Trail, isRefused: boolean): void => {
    for (const inner of part.inner ?? part.input ?? membersFor(part, value)) fill(inner(), value, parent, isRefused)
    for (const [step, inner, child] of childrenOf(part, value)) fill(inner(), child, { step, parent }, isRefused)
    if (!isFields(value)) return
    for (const { make, name } of defaultedFieldsOf(part)) {
      if (value[name] !== undefined) continue
      const output = andThen(make?.(), (made) => ({ [name]: made }))
      add(value, output, parent)
    }
  }
  fill(partOf(schema), row, undefined, false)
  if (inWholeRow.length > 0) {
    add(row, outputFor(schema, deepCopyOf(row)), undefined, () => {
      for (const fillRefused of inWholeRow) fillRefused()
    })
  }
  const finished = (): unknown => (pending.length === 0 ? row : Promise.all(pending.splice(0)).then(finished))
  return finished()
}

/** Returns all sides of an intersection, or the member of a union if no other member can describe the value. */
const membersFor = ({ isIntersection, members = [] }: Part, value: object): ReadonlyArray<LazyPart> => {
  if (isIntersection) return members
  const type = basicTypeOf(value)
  const possible = members.filter((member) => {
    const { kind, literals } = member()
    if (literals !== undefined && member().input === undefined) return false
    return (
      !(kind !== type && (requiredKinds.has(kind) || kind === "null" || kind === "undefined")) &&
      !(isFields(value) && isOtherMember(member(), value))
    )
  })
  return possible.length === 1 ? possible : []
}

type Check = (value: unknown) => boolean

const always: Check = () => true

export const isCompleteCheckOf = memoized((schema: Schema) =>
  isUnchecked(schema) ? always : completeCheckOf(partOf(schema))
)

/**
 * Returns a check that is true if `withDefaults` certainly has nothing to add, as for nearly all rows. The check
 * allocates nothing.
 */
const completeCheckOf = memoized((part: Part): Check => {
  if (!mayHaveDefaults(part)) return always
  const { element, fields = [], inner = [], items, rest } = part
  if (runsAsWhole(part) || items !== undefined || rest !== undefined) return (value) => typeof value !== "object"
  const defaulted = defaultedFieldsOf(part)
  const innerChecks = inner.map(lazyCheckOf)
  const fieldChecks = fields.flatMap(({ name, part }) =>
    mayHaveDefaults(part()) ? [{ name, check: lazyCheckOf(part) }] : []
  )
  const elementCheck = element === undefined ? always : lazyCheckOf(element)
  return (value) => {
    if (typeof value !== "object" || value === null) return true
    for (const check of innerChecks) if (!check(value)) return false
    if (Array.isArray(value)) return value.every(elementCheck)
    if (fields.length === 0) return true
    for (const { name } of defaulted) if ((value as Fields)[name] === undefined) return false
    for (const { check, name } of fieldChecks) {
      const child = (value as Fields)[name]
      if (typeof child === "object" && !check(child)) return false
    }
    return true
  }
})

/** Returns a check that is prepared on first use, because a part can contain itself. */
const lazyCheckOf = (part: LazyPart): Check => {
  let check: Check | undefined
  return (value) => {
    check ??= completeCheckOf(part())
    return check(value)
  }
}

/**
 * Returns whether the part must be run as a whole to get its defaults. Only the library can choose the member of a
 * union, or apply a transform to a default.
 */
const runsAsWhole = ({ fields, isIndivisible, hasTransform, isOpaque, keys, members }: Part): boolean =>
  isIndivisible || isOpaque || (hasTransform && fields === undefined) || (members ?? keys) !== undefined

const defaultedFieldsOf = memoized(({ fields = [] }: Part) =>
  fields.filter(({ make, part }) => make && mayHaveDefaults(part()))
)

/** Returns the objects directly inside a value, each with its part of the schema. */
const childrenOf = ({ element, fields, items, rest }: Part, value: object) => {
  const children: Array<readonly [step: string, part: LazyPart, child: object]> = []
  const add = (step: string, part: LazyPart | undefined, child: unknown): void => {
    if (part !== undefined && typeof child === "object" && child !== null) children.push([step, part, child])
  }
  if (Array.isArray(value) || value instanceof Map) {
    for (const [i, child] of value.entries()) add(eachElement, items?.[i] ?? element ?? rest, child)
  } else if (isFields(value) && items === undefined) {
    for (const { name, part } of fields ?? []) add(name, part, value[name])
    for (const key in rest && value) if (!fields?.some(({ name }) => name === key)) add(key, rest, value[key])
  }
  return children
}

const requiredKinds = new Set<unknown>(["string", "number", "boolean", "bigint", "date", "object", "array"])
const isRequired = ({ isOptional, part }: Field): boolean => isOptional !== true && requiredKinds.has(part().kind)

/**
 * Returns whether a field may have a default. Any transform counts as well if `make` is missing, because the default of
 * a suspended Effect schema cannot be distinguished from a transform.
 */
const hasDefault = ({ make, part }: Field): boolean =>
  make === undefined ? part().input?.[0]?.().hasTransform === true : part().isDefault || make() !== undefined

/**
 * Returns whether the value cannot belong to this member of a union, because it has another tag or lacks a required
 * field.
 */
const isOtherMember = ({ fields = [], input, hasTransform }: Part, value: Fields): boolean =>
  (!hasTransform && input?.some((inner) => isOtherMember(inner(), value))) ||
  fields.some((field) => {
    const { input, literals, mayAdd } = field.part()
    if (mayAdd || input !== undefined) return false
    return value[field.name] === undefined ? isRequired(field) : literals?.includes(value[field.name]) === false
  })

/**
 * Returns whether the value has only the part's input fields, which suggests that it has never passed through the
 * part's transform.
 */
const isLikeInput = ({ fields, input, members }: Part, value: Fields): boolean =>
  fields === undefined
    ? (input ?? members ?? []).some((inner) => isLikeInput(inner(), value))
    : !isOtherMember({ fields }, value) && Object.keys(value).every((key) => fields.some(({ name }) => name === key))

/**
 * Returns whether running the part can add anything to the value. `isOutput` is true if no later transform could have
 * removed a required field.
 */
const isIncomplete = (part: Part, value: object, computes: boolean, isOutput: boolean): boolean => {
  const { fields = [], inner = part.input ?? [], hasTransform, keys, members = [] } = part
  if (part.isOpaque || (computes && hasTransform)) return true
  // Run the transform for a value that still looks like its input, because programs rely on the fields that the
  // transform adds to old rows. Zod 4 is the exception: its parts get here only because of a default.
  const hidesOutput = hasTransform && part.fields === undefined && part.isDefault === undefined
  if (hidesOutput && isFields(value) && isLikeInput(part, value)) return true
  const isAbsent = (name: unknown) => isFields(value) && value[String(name)] === undefined
  const isExpected = (field: Field) => (isOutput && isRequired(field)) || hasDefault(field)
  const isLast = (i: number) => !hasTransform || (i > 0 && i === inner.length - 1)
  return (
    fields.some((field) => isAbsent(field.name) && isExpected(field)) ||
    keys?.().literals?.some(isAbsent) ||
    inner.some((step, i) => isIncomplete(step(), value, computes, isOutput && isLast(i))) ||
    members.some(
      (one) => !(isFields(value) && isOtherMember(one(), value)) && isIncomplete(one(), value, computes, false)
    ) ||
    childrenOf(part, value).some(([, own, child]) => isIncomplete(own(), child, computes, isOutput))
  )
}

/** Copies the fields of `other` that `value` lacks into `value`, at any depth, and returns `value`. */
export const withAbsent = (value: unknown, other: unknown): unknown => {
  addAbsent(value, other)
  return value
}

const addAbsent = (value: unknown, output: unknown, added?: Added, parent?: Trail): void => {
  if (value === output) return
  if (Array.isArray(value) && Array.isArray(output) && value.length === output.length) {
    for (const [i, element] of value.entries()) addAbsent(element, output[i], added, { step: eachElement, parent })
  } else if (value instanceof Map && output instanceof Map) {
    for (const [key, element] of value) addAbsent(element, output.get(key), added, { step: eachElement, parent })
  } else if (isFields(value) && isFields(output)) {
    for (const name of Object.keys(output)) {
      if (value[name] !== undefined) addAbsent(value[name], output[name], added, { step: name, parent })
      // Copy the default, because a schema can return the same object each time, and the program may change what it
      // reads.
      else if (output[name] !== undefined) {
        value[name] = copyOf(output[name])
        added?.push([[...stepsTo(parent), name], value[name], value])
      }
    }
  }
}
