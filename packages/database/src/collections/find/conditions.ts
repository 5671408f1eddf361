/** Checks the conditions of a `find`, and tests rows against them. */

import { errorIn } from "../../errors/errors.ts"
import { kindOf } from "../../format/Copier.ts"
import { hasElements, stepsOf, Unindexable, valuesAt } from "../../format/indexPaths.ts"
import { shown } from "../../format/shown.ts"
import { basicTypesAt } from "../../schemas/structure/basicTypesAt.ts"
import { memoized } from "../../schemas/tree/Schema.ts"
import type { AnyCollection } from "../definitions/Collection.ts"
import { type TypedField, typedField, typeOf } from "../definitions/typedFields.ts"
import { boundTypeOf } from "../lists/checkBounds.ts"
import type { Selection } from "../lists/selectRows.ts"
import { ColumnReader } from "../ordering/columns.ts"
import {
  compareParts,
  detached,
  foldedPart,
  idOf,
  type Part,
  partOf,
  typeNameOf,
  whyUnordered
} from "../ordering/order.ts"
import { columnsMax } from "../ordering/terms.ts"
import type { Listed } from "../queries/Query.ts"
import type { Shapes } from "../shapes/shapes.ts"

/** The combined conditions on one field or path. */
export interface Condition {
  readonly field: string
  /** If true, the operands are folded, and each value of a row is folded before it is compared. */
  readonly ignoreCase: boolean
  /** The allowed values by their `idOf`. They are all within the bounds. */
  values?: ReadonlyMap<unknown, Part>
  /** If true, the array must have each of `values`, and not only one of them. */
  readonly needsAll?: boolean
  from?: Part
  to?: Part
  /** The types of the bounds as the program has passed them. A part does not tell a date from a number. */
  boundTypes?: { readonly from?: string; readonly to?: string }
  startsWith?: string
}

/**
 * The conditions by their fields. With `allOf`, an array has further conditions, which other elements can meet. Those have
 * numbers as their keys, so no index serves them.
 */
export type Conditions = ReadonlyMap<string | number, Condition>

export const operators = ["from", "to", "startsWith", "optional", "anyOf", "allOf"] as const
type Operator = (typeof operators)[number]

/** The most values of one field in a list. */
const anyOfMax = 100_000
/** The most further values of one `allOf` whose ranges the planner compares. The others are only tested on the rows. */
const variantsMax = 15
/**
 * The size at which the cache of field types is cleared. The cache needs a bound, because field names can come from a
 * request.
 */
const typedFieldsMax = 256

const typedFieldsOf = memoized((_: AnyCollection) => new Map<string, TypedField | undefined>())

/**
 * If the field is an array or a Set, returns a type that accepts no value, so that a condition on the field is refused.
 * Such a condition would never match, although in MongoDB it would test the elements.
 */
const asArray = ({ schema }: AnyCollection, field: string): TypedField | undefined => {
  const types = [...(basicTypesAt(schema, stepsOf(field) ?? [field]) ?? [])]
  const stated = types.filter((type) => type !== "undefined" && type !== "null").join()
  return stated === "array" || stated === "set" ? { field, stated: [stated], accepted: new Set() } : undefined
}

const typesOf = (definition: AnyCollection, field: string): TypedField | undefined => {
  const known = typedFieldsOf(definition)
  if (known.has(field)) return known.get(field)
  if (known.size === typedFieldsMax) known.clear()
  return known.set(field, typedField(definition.schema, field) ?? asArray(definition, field)).get(field)
}

export const isPath = (field: string): boolean =>
  (field.includes(".") || field.includes("[]")) && stepsOf(field) !== undefined

/** Returns the single value that the condition allows, or undefined unless there is exactly one. */
export const onlyValueOf = (condition: Condition | undefined): Part | undefined =>
  condition?.values?.size === 1 ? condition.values.values().next().value : undefined

export const equalTo = (field: string, part: Part, ignoreCase: boolean): Condition => ({
  field,
  ignoreCase,
  values: new Map([[idOf([part]), part]])
})

const allows = ({ from, ignoreCase, startsWith, to, values }: Condition, given: Part | undefined): boolean => {
  if (given === undefined) return false
  const part = ignoreCase ? foldedPart(given) : given
  if (values !== undefined) return values.has(idOf([part]))
  if (from !== undefined && compareParts(part, from) < 0) return false
  if (to !== undefined && (part === null || compareParts(part, to) >= 0)) return false
  return startsWith === undefined || (typeof part === "string" && part.startsWith(startsWith))
}

export const matchesMissing = (condition: Condition): boolean => allows(condition, null)

/**
 * Conditions must be a plain object. A Map, a promise or URLSearchParams has no own properties, so it would silently
 * match all rows.
 */
const isPlainObject = (given: unknown): given is Readonly<Record<string, unknown>> => {
  if (typeof given !== "object" || given === null) return false
  const prototype: unknown = Object.getPrototypeOf(given)
  return prototype === null || Object.getPrototypeOf(prototype) === null
}

const isList = (given: unknown): given is Iterable<unknown> =>
  Array.isArray(given) || (typeof given === "object" && given !== null && kindOf(given) === "Set")

/**
 * Validates one operand and adds it to the condition. `operator` is undefined for the first argument of `find`. A
 * field's bounds must be added before its values.
 */
const narrow = (definition: AnyCollection, condition: Condition, operator: Operator | undefined, given: unknown) => {
  const { field } = condition
  const wrong = (problem: string): Error =>
    errorIn(definition.name, `find: ${shown(field)}${operator === undefined ? "" : ` in ${operator}`}: ${problem}`)
  const typed = typesOf(definition, field)
  const checked = (value: unknown): Part => {
    if (value === undefined)
      throw wrong("a value is undefined. Use null for a missing field, or optional for a filter that can be left out")
    const part = partOf(value)
    if (part === undefined) throw wrong(whyUnordered(value))
    if (part !== null && typed?.accepted.has(typeOf(value)) === false) {
      const remedy = typed.accepted.size > 0 ? "Convert the value first" : `Its elements are ${shown(`${field}[]`)}`
      throw wrong(`the schema has the type ${typed.stated.join(" or ")}, got ${typeOf(value)}. ${remedy}`)
    }
    return typeof part === "object" ? detached(part) : condition.ignoreCase ? foldedPart(part) : part
  }
  if (operator === "from" || operator === "to") {
    if (given === null) throw wrong("a bound cannot be null. Use undefined to leave it out")
    condition[operator] = checked(given)
    condition.boundTypes = { ...condition.boundTypes, [operator]: boundTypeOf(given) }
  } else if (operator === "startsWith") {
    if (typeof given !== "string") throw wrong(`expected a string, got ${typeNameOf(given)}`)
    condition.startsWith = checked(given) as string
  } else {
    const listed = operator === undefined || (operator === "optional" && !isList(given)) ? [given] : given
    if (listed === undefined)
      throw wrong(`the list is undefined. For a list that can be left out, write optional: { ${shown(field)}: list }`)
    if (!isList(listed)) throw wrong(`expected an array or a Set, got ${typeNameOf(listed)}`)
    const values = new Map<unknown, Part>()
    let count = 0
    for (const value of listed) {
      if (++count > anyOfMax) throw wrong(`at most ${anyOfMax} values are allowed; split them into several calls`)
      const part = checked(value)
      if (allows(condition, part)) values.set(idOf([part]), part)
    }
    // Bounds that exclude a whole list are an ordinary filter. Any other contradiction looks like a search for two elements.
    const seeksAnother = condition.values === undefined ? listed !== given : condition.values.size > 0
    if (values.size === 0 && count > 0 && seeksAnother && hasElements(field)) {
      const remedy = "Use allOf to require several elements, or compare the values before the call"
      throw wrong(`no single element can meet all conditions on this array. ${remedy}`)
    }
    condition.values = values
  }
}

/** Validates the option `ignoreCase`, and returns its fields. */
export const foldedFieldsOf = (definition: AnyCollection, given: unknown = []): ReadonlyArray<string> => {
  const wrong = (problem: string): Error => errorIn(definition.name, `find: ignoreCase ${problem}`)
  if (!Array.isArray(given)) throw wrong(`must be an array of fields, such as ["name"], got ${shown(given)}`)
  for (const field of given) {
    if (typeof field !== "string") throw wrong(`must contain the names of fields, got ${typeNameOf(field)}`)
    const typed = typesOf(definition, field)
    if (typed?.accepted.has("string") !== false) continue
    const elements = typed.accepted.size > 0 ? "" : `. Its elements are ${shown(`${field}[]`)}`
    throw wrong(`is for strings, but the schema gives ${shown(field)} the type ${typed.stated.join(" or ")}${elements}`)
  }
  return given
}

const lengthOf = (part: Part): number => (typeof part === "string" ? part.length : 0)

/** Adds a list of `allOf`. Its first value becomes an equality that an index can serve, unless the field has a condition. */
const addAllOf = (
  conditions: Map<string | number, Condition>,
  { field, ignoreCase, values = new Map() }: Condition
) => {
  // A plan without counts begins with the first value, and a long word is usually rarer than a short one.
  const rest = [...values].sort(([, a], [, b]) => lengthOf(b) - lengthOf(a))
  const first = conditions.has(field) ? undefined : rest.shift()
  if (first !== undefined) conditions.set(field, equalTo(field, first[1], ignoreCase))
  if (rest.length > 0) conditions.set(conditions.size, { field, ignoreCase, values: new Map(rest), needsAll: true })
}

/** Returns equivalent conditions, in each of which another value of `allOf` is the one that an index can serve. */
export const variantsOf = (conditions: Conditions): ReadonlyArray<readonly [field: string, Conditions]> => {
  const variants: Array<readonly [string, Conditions]> = []
  for (const { field, ignoreCase, needsAll, values } of conditions.values()) {
    if (needsAll !== true || values === undefined) continue
    const moved = new Map(conditions).set(conditions.size, conditions.get(field) as Condition)
    for (const value of values.values().take(variantsMax))
      variants.push([field, new Map(moved).set(field, equalTo(field, value, ignoreCase))])
  }
  return variants
}

export const conditionsOf = (
  definition: AnyCollection,
  equals: unknown,
  options: Readonly<Partial<Record<Operator, unknown>>>,
  foldedFields: ReadonlyArray<string> = []
): Conditions => {
  const conditions = new Map<string | number, Condition>()
  const listsOfAll: Array<Condition> = []
  const add = (operator: Operator | undefined, fields: unknown): void => {
    if (!isPlainObject(fields)) {
      const got = typeNameOf(fields) === "Object" ? "an instance of a class" : typeNameOf(fields)
      const place = operator ?? "the first argument"
      throw errorIn(definition.name, `find: ${place} must be a plain object with a value for each field, got ${got}`)
    }
    for (const field of Object.keys(fields)) {
      const given = fields[field]
      if (given === undefined && operator !== undefined && operator !== "anyOf") continue
      const known = operator === "allOf" ? undefined : conditions.get(field)
      const condition = known ?? { field, ignoreCase: foldedFields.includes(field) }
      if (operator !== "allOf") conditions.set(field, condition)
      else if (isPath(field) && hasElements(field)) listsOfAll.push(condition)
      else throw errorIn(definition.name, `find: allOf is for the elements of an array, as in ${shown(`${field}[]`)}`)
      if (conditions.size + listsOfAll.length > columnsMax)
        throw errorIn(definition.name, `find accepts conditions on at most ${columnsMax} fields`)
      narrow(definition, condition, operator, given)
    }
  }
  for (const operator of operators) if (options[operator] !== undefined) add(operator, options[operator])
  add(undefined, equals)
  for (const list of listsOfAll) addAllOf(conditions, list)
  return conditions
}

/** Returns the name of the first condition that is present but undefined, such as `to` or `to.createdAt`. */
export const unsetConditionIn = (options: Readonly<Partial<Record<Operator, unknown>>>): string | undefined => {
  for (const operator of operators) {
    if (!(operator in options)) continue
    const fields = options[operator]
    if (!isPlainObject(fields)) return operator
    for (const field of Object.keys(fields)) if (fields[field] === undefined) return `${operator}.${field}`
  }
  return undefined
}

/** Returns the first field for which `optional` has a list. */
export const optionalListIn = ({ optional }: { readonly optional?: unknown }): string | undefined =>
  isPlainObject(optional) ? Object.keys(optional).find((field) => isList(optional[field])) : undefined

/** Returns the first field for which `allOf` has an empty list. */
export const emptyAllOfIn = ({ allOf }: { readonly allOf?: unknown }): string | undefined =>
  isPlainObject(allOf)
    ? Object.keys(allOf).find((field) => isList(allOf[field]) && [...allOf[field]].length === 0)
    : undefined

/** Tests the values that a row has at the condition's path. */
const allowsElements = (condition: Condition, elements: ReadonlyArray<unknown>): boolean => {
  const { ignoreCase, needsAll, values } = condition
  if (needsAll !== true) return elements.some((element) => allows(condition, partOf(element)))
  const found = new Set<unknown>()
  for (const element of elements) {
    const part = partOf(element)
    if (part !== undefined && allows(condition, part)) found.add(idOf([ignoreCase ? foldedPart(part) : part]))
  }
  return found.size === values?.size
}

const allowsPath = (condition: Condition, steps: ReadonlyArray<string>, parent: unknown): boolean => {
  try {
    const values = valuesAt({ [steps[0] as string]: parent }, condition.field, steps)
    return allowsElements(condition, values.length === 0 ? [null] : values)
  } catch (error) {
    // The row's structure does not fit the path, so the row does not match.
    if (error instanceof Unindexable) return false
    throw error
  }
}

/**
 * Returns a row filter for the conditions and `where`. The filter decodes only the fields that the conditions name, and
 * calls `where` only for rows that meet the conditions.
 */
export const rowTestOf = (
  shapes: Shapes,
  definition: AnyCollection,
  conditions: ReadonlyArray<Condition>,
  where: Selection["where"]
): Selection["where"] => {
  if (conditions.length === 0) return where
  const fields = conditions.map(({ field }) => field)
  const tests = conditions.map((condition, at): ((values: ReadonlyArray<unknown>) => boolean) => {
    const steps = isPath(condition.field) ? stepsOf(condition.field) : undefined
    if (steps === undefined) return (values) => allows(condition, partOf(values[at]))
    // As in an index, a property whose literal name is the whole path takes precedence. If the row has no such
    // property, the path is followed from its top-level field. The reader then applies the schema's defaults, including
    // the defaults inside that field.
    const parentAt = fields.push(steps[0] as string) - 1
    return (values) =>
      values[at] === undefined
        ? allowsPath(condition, steps, values[parentAt])
        : allowsElements(condition, [values[at]])
  })
  const columns = fields.map((on) => ({ on, label: "find" }))
  const reader = new ColumnReader(shapes, definition, columns, { asIndexed: true })
  const matches = (listed: Listed): boolean | Promise<boolean> => {
    for (let i = 0; i < tests.length; i++) if (!tests[i]!(reader.values)) return false
    return where === undefined || where(listed)
  }
  const matchesLater = (reading: Promise<void>, listed: Listed) => reading.then(() => matches(listed))
  return (listed) => {
    const reading = reader.read(listed)
    return reading === undefined ? matches(listed) : matchesLater(reading, listed)
  }
}
