/**
 * Gives a stored value the defaults that its schema has gained since. Only absent fields are taken from the schema: the others are
 * its output already, and a transform must not change them again.
 */

import { copyOf, eachElement, kindOf } from "@reefkv/format/internal"
import { partOf } from "./libraries.ts"
import { andThen, type Field, type LazyPart, memoized, outputFor, type Part, type Schema } from "./Part.ts"
import { isUnchecked, mayHaveDefaults } from "./parts.ts"

export type Fields = Record<string, unknown>

export const isFields = (value: unknown): value is Fields =>
  typeof value === "object" && value !== null && (value.constructor === Object || kindOf(value) === "Object")

/** The parts that a value has gained, with their paths. All elements of an array have one path. */
export type Added = Array<readonly [path: ReadonlyArray<string>, part: unknown]>

/** A path as a list from its end, so that a step copies nothing. */
type Trail = { readonly step: string; readonly parent: Trail } | undefined

const stepsTo = (trail: Trail): Array<string> => (trail === undefined ? [] : [...stepsTo(trail.parent), trail.step])

/**
 * Changes the value in place and returns it; a promise of it only if the schema is asynchronous. A complete value runs no
 * transform. With `computes`, the transforms of objects run anyway, for the fields that they add.
 */
export const withDefaults = (schema: Schema, row: unknown, added?: Added, computes = false): unknown => {
  if (isCompleteCheckOf(schema)(row)) return row
  return filled(schema, row, added, computes)
}

/** It is a function of its own, because a call allocates the variables of its closures before its first line. */
const filled = (schema: Schema, row: unknown, added: Added | undefined, computes: boolean): unknown => {
  const pending: Array<unknown> = []
  let needsWhole = false
  const add = (value: unknown, output: unknown, parent: Trail): void => {
    const adding = andThen(output, (ready) => addAbsent(value, ready, added, parent))
    if (adding instanceof Promise) pending.push(adding)
  }
  const fill = (part: Part, value: unknown, parent: Trail): void => {
    if (typeof value !== "object" || value === null || !mayHaveDefaults(part)) return
    if (runsAsWhole(part)) {
      if (!isIncomplete(part, value, computes, true)) return
      if (part.schema === undefined) needsWhole = true
      else add(value, outputFor(part.schema, copyOf(value)), parent)
      return
    }
    for (const inner of part.inner ?? []) fill(inner(), value, parent)
    for (const [step, inner, child] of childrenOf(part, value)) fill(inner(), child, { step, parent })
    if (!isFields(value)) return
    for (const { make, name } of defaultedFieldsOf(part)) {
      if (value[name] !== undefined) continue
      const output = andThen(make?.(), (made) => ({ [name]: made }))
      add(value, output, parent)
    }
  }
  fill(partOf(schema), row, undefined)
  if (needsWhole) add(row, outputFor(schema, copyOf(row)), undefined)
  return pending.length === 0 ? row : Promise.all(pending).then(() => row)
}

type Check = (value: unknown) => boolean

const always: Check = () => true

const isCompleteCheckOf = memoized((schema: Schema) => (isUnchecked(schema) ? always : completeCheckOf(partOf(schema))))

/** True if `withDefaults` certainly has nothing to add, as for nearly all rows. The check allocates nothing. */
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

/** Prepared at its first use, because a part can contain itself. */
const lazyCheckOf = (part: LazyPart): Check => {
  let check: Check | undefined
  return (value) => {
    check ??= completeCheckOf(part())
    return check(value)
  }
}

/** Only the library can choose the member of a union, or tell what a transform makes of a default. */
const runsAsWhole = ({ fields, isIndivisible, isMade, isOpaque, keys, members }: Part): boolean =>
  isIndivisible || isOpaque || (isMade && fields === undefined) || (members ?? keys) !== undefined

const defaultedFieldsOf = memoized(({ fields = [] }: Part) =>
  fields.filter(({ make, part }) => make && mayHaveDefaults(part()))
)

/** The objects in a value, each with its part of the schema. */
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

/** A suspended schema of Effect has no `make`, and its default looks like any transform. */
const hasDefault = ({ make, part }: Field): boolean =>
  make === undefined ? part().input?.[0]?.().isMade === true : part().isDefault || make() !== undefined

/** Whether a field rules out this member of a union, by another tag or by its absence. */
const isOtherMember = ({ fields = [], input, isMade }: Part, value: Fields): boolean =>
  (!isMade && input?.some((inner) => isOtherMember(inner(), value))) ||
  fields.some((field) => {
    const { input, literals, mayAdd } = field.part()
    if (mayAdd || input !== undefined) return false
    return value[field.name] === undefined ? isRequired(field) : literals?.includes(value[field.name]) === false
  })

/** Whether the value has just the fields that the part takes, so that it may never have passed through its transform. */
const isLikeInput = ({ fields, input, members }: Part, value: Fields): boolean =>
  fields === undefined
    ? (input ?? members ?? []).some((inner) => isLikeInput(inner(), value))
    : !isOtherMember({ fields }, value) && Object.keys(value).every((key) => fields.some(({ name }) => name === key))

/** Whether a run of the part can add to the value. `isOutput`: no transform follows, which could have removed a required field. */
const isIncomplete = (part: Part, value: object, computes: boolean, isOutput: boolean): boolean => {
  const { fields = [], inner = part.input ?? [], isMade, keys, members = [] } = part
  if (part.isOpaque || (computes && isMade)) return true
  // Programs rely on the fields that such a transform adds to old rows, except with zod 4, where only a default leads here.
  const hidesOutput = isMade && part.fields === undefined && part.isDefault === undefined
  if (hidesOutput && isFields(value) && isLikeInput(part, value)) return true
  const isAbsent = (name: unknown) => isFields(value) && value[String(name)] === undefined
  const isExpected = (field: Field) => (isOutput && isRequired(field)) || hasDefault(field)
  const isLast = (i: number) => !isMade || (i > 0 && i === inner.length - 1)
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

/** Gives `value` the fields of `other` that it lacks, at any depth, and returns it. */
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
      // A schema can return the same default each time, and the program may change what it reads.
      else if (output[name] !== undefined) {
        value[name] = copyOf(output[name])
        added?.push([[...stepsTo(parent), name], value[name]])
      }
    }
  }
}
