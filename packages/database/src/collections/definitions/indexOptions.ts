/** Checks the options `unique` and `index` of a collection. */

import { errorIn } from "../../errors/errors.ts"
import {
  eachElement,
  hasElements,
  type IndexWithOptions,
  isWithOptions,
  pathOf,
  pathsOfIndex,
  plainNameOf,
  stepsOf
} from "../../format/indexPaths.ts"
import { shown } from "../../format/shown.ts"
import { treeOf } from "../../schemas/libraries/treeOf.ts"
import { exactFormOf } from "../../schemas/structure/parts.ts"
import type { Schema } from "../../schemas/tree/Schema.ts"
import { type Form, isContainerType } from "../../schemas/tree/SchemaNode.ts"
import { declaredNamesOf } from "../../schemas/validation/declaredNames.ts"
import { declaredFieldsOf, fieldsOf, type IndexFields, nameOf } from "./indexEntries.ts"

interface Definition {
  readonly name: string
  readonly schema: Schema
}

interface Indexed extends Definition {
  readonly unique: ReadonlyArray<IndexFields>
  readonly index: ReadonlyArray<IndexFields>
}

const refusal = (collection: string, problem: string) => errorIn(`collection ${shown(collection)}`, problem)

/** Runs the checks of the declared indexes that do not depend on the stored collection. Throws KvError. */
export const checkDeclaredIndexes = (
  { name, schema }: Definition,
  unique: ReadonlyArray<IndexFields>,
  index: ReadonlyArray<IndexFields>
): void => {
  if (!Array.isArray(unique) || !Array.isArray(index)) {
    throw refusal(name, 'unique and index must be arrays of fields, like ["email"]')
  }
  const indexes: ReadonlyArray<IndexFields> = [...unique, ...index]
  for (const one of indexes) {
    if (isWithOptions(one)) checkIndexOptions(name, one)
    const fields = isWithOptions(one) ? one.on : one
    if (!Array.isArray(fields)) continue
    const isRight = new Set(fields).size === fields.length && fields.every((field) => typeof field === "string")
    if (!isRight || fields.length < 2) {
      const advice = fields.length === 1 ? ". Write a single field without an array" : ""
      throw refusal(name, `an index on several fields must name distinct fields, like ["user", "at"]${advice}`)
    }
  }
  if (new Set(indexes.map(nameOf).map(plainNameOf)).size < indexes.length)
    throw refusal(name, "a field can have at most one index")
  const withPaths = indexes.map(nameOf).filter((one) => fieldsOf(one).some((field) => stepsOf(field)?.length !== 1))
  // Check paths now only if the schema lists its fields. Otherwise any string could be the literal name of a field, and
  // the store may already have an index on that field.
  if (withPaths.length > 0 && exactFormOf(treeOf(schema))?.type === "object")
    checkAddedIndexes({ name, schema }, withPaths)
}

const checkIndexOptions = (
  collection: string,
  { ignoreCase, ignoreCaseIn, nulls, on, ...others }: IndexWithOptions<unknown>
): void => {
  const unknown = Object.keys(others)
  if (unknown.length > 0) {
    throw refusal(
      collection,
      `unknown option ${unknown.join(", ")} of an index; valid options are on, ignoreCase, ignoreCaseIn and nulls`
    )
  }
  if (typeof on !== "string" && !Array.isArray(on)) {
    throw refusal(collection, `an index with options must name its field or fields in "on", got ${shown(on)}`)
  }
  const fields: ReadonlyArray<unknown> = [on].flat()
  const listed = `[${fields.map((field) => shown(field)).join(", ")}]`
  const wrong = (option: string, problem: string) =>
    refusal(collection, `${option} of the index on ${Array.isArray(on) ? listed : shown(on)} ${problem}`)
  for (const [option, value] of Object.entries({ ignoreCase, nulls })) {
    if (value === undefined || typeof value === "boolean") continue
    const advice = value === ignoreCase && Array.isArray(value) ? ". For some fields, use ignoreCaseIn" : ""
    throw wrong(option, `must be true or false, got ${shown(value)}${advice}`)
  }
  if (ignoreCase === true && ignoreCaseIn !== undefined)
    throw wrong("ignoreCaseIn", "cannot be combined with ignoreCase. Remove ignoreCase")
  if (ignoreCase === true && fields.length > 1) {
    throw wrong(
      "ignoreCase",
      `would apply to every field, even to an id. Name the fields whose case does not matter, like ignoreCaseIn: [${shown(fields.at(-1))}]. To keep an index that is stored with ignoreCase, write ignoreCaseIn: ${listed}`
    )
  }
  if (ignoreCaseIn === undefined) return
  if (!Array.isArray(ignoreCaseIn) || ignoreCaseIn.length === 0) {
    const got = Array.isArray(ignoreCaseIn) ? "an empty array" : shown(ignoreCaseIn)
    throw wrong("ignoreCaseIn", `must be an array of fields like [${shown(fields.at(-1))}], got ${got}`)
  }
  for (const [at, field] of ignoreCaseIn.entries()) {
    if (!fields.includes(field)) throw wrong("ignoreCaseIn", `names ${shown(field)}, which is not in "on"`)
    if (ignoreCaseIn.indexOf(field) < at) throw wrong("ignoreCaseIn", `names ${shown(field)} twice`)
  }
}

/**
 * Validates indexes that the store does not have yet. Throws KvError if an index names a field or path that no row can
 * have.
 */
export const checkAddedIndexes = ({ name, schema }: Definition, added: ReadonlyArray<string>): void => {
  for (const fields of added.map(fieldsOf)) {
    for (const field of fields) {
      const problem = problemOfField(schema, field)
      if (problem !== undefined) throw refusal(name, `the index on ${shown(field)} is invalid: ${problem}`)
    }
    const arrays = [...new Set(fields)].filter((field) => hasElements(field) && !isProperty(schema, field))
    if (arrays.length > 1) {
      throw refusal(name, `an index on several fields can have at most one array, got ${arrays.join(" and ")}`)
    }
  }
}

/** Returns the indexed fields that look like paths, but are literal property names according to the schema. */
export const literalFieldsIn = (schema: Schema, indexes: ReadonlyArray<string>): ReadonlyArray<string> =>
  indexes.flatMap(pathsOfIndex).filter((field) => isProperty(schema, field))

/**
 * For each schema, the indexed names such as `"No."` that are not valid paths, but were seen as properties of a written
 * value. This record is needed because a schema does not always list its fields.
 */
const seenProperties = new WeakMap<Schema, Set<string>>()

/**
 * Records in `seenProperties` which indexed names are literal properties of `value`. Must be called before the first
 * write of a definition, with a value of that write.
 */
export const noteProperties = ({ index, schema, unique }: Indexed, value: unknown): void => {
  if (typeof value !== "object" || value === null) return
  for (const field of declaredFieldsOf([...unique, ...index])) {
    if (stepsOf(field) !== undefined || !Object.hasOwn(value, field)) continue
    seenProperties.set(schema, (seenProperties.get(schema) ?? new Set<string>()).add(field))
  }
}

/**
 * Like `checkAddedIndexes`, but for a read. A read has no value that could show a name to be a literal property. So if
 * the schema does not list its fields, names that are not valid paths are left for the first write to check.
 */
export const checkSearchedIndexes = (definition: Definition, added: ReadonlyArray<string>): void => {
  const showsFields = exactFormOf(treeOf(definition.schema))?.type === "object"
  const isPath = (field: string) => stepsOf(field) !== undefined
  checkAddedIndexes(definition, showsFields ? added : added.filter((name) => fieldsOf(name).every(isPath)))
}

const isProperty = (schema: Schema, field: string): boolean =>
  seenProperties.get(schema)?.has(field) === true || exactFormOf(treeOf(schema))?.fields.has(field) === true

const problemOfField = (schema: Schema, field: string): string | undefined => {
  const steps = isProperty(schema, field) ? [field] : stepsOf(field)
  if (steps === undefined) {
    return 'a path has names with dots between them, and [] after the name of an array, like "address.city" or "items[].sku"'
  }
  if (steps.includes("__proto__")) return "a stored value cannot have a property __proto__"
  const form = formAt(schema, steps)
  if (typeof form !== "object") return form
  if (isContainerType(form.type)) return `it is an array; an index on its elements is ${shown(field + eachElement)}`
  return form.type === "object" ? "it is an object, which has no order; name one of its fields" : undefined
}

/** Returns why the schema cannot return this field or path, or undefined if it may. */
export const whyAbsent = (schema: Schema, field: string): string | undefined => {
  // `formAt` follows only single objects of zod and valibot. The declared names also cover unions and other libraries.
  const names = declaredNamesOf(schema)
  const steps = (names?.has(field) || isProperty(schema, field) ? undefined : stepsOf(field)) ?? [field]
  const [top = field] = steps
  if (names?.has(top) === false) return `the schema has no field ${top}; available: ${[...names].join(", ")}`
  const form = formAt(schema, steps)
  return typeof form === "string" ? form : undefined
}

/** Returns the form at a path, the reason why there is none, or undefined if the schema does not tell. */
const formAt = (schema: Schema, steps: ReadonlyArray<string>): Form | string | undefined => {
  let form = exactFormOf(treeOf(schema))
  for (const [at, step] of steps.entries()) {
    // Skip the check if the type is unknown, or if the row is not an object. Such a row can have fields that its schema
    // does not list, such as `length`.
    if (form === undefined || (at === 0 && form.type !== "object")) return undefined
    const parent = at === 0 ? "the schema" : pathOf(steps, at)
    if (isContainerType(form.type)) {
      if (step !== eachElement) return `${parent} is an array; its elements are ${parent}[]`
      form = exactFormOf(form.rest)
    } else if (step === eachElement) return `${parent} is not an array`
    else if (form.type !== "object") return `${parent} has no fields`
    else if (form.fields.has(step)) form = exactFormOf(form.fields.get(step)?.node)
    else if (form.isOpen || form.rest !== undefined) return undefined
    else return `${parent} has no field ${step}; available: ${[...form.fields.keys()].join(", ") || "none"}`
  }
  return form
}
