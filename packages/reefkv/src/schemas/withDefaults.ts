/**
 * Gives a stored value the defaults that its schema has gained since. Only absent fields are taken from the schema: the others are
 * its output already, and a transform must not change them again.
 */

import { copyOf, eachElement, kindOf } from "@reefkv/format/internal"
import type { StandardSchemaV1 } from "@standard-schema/spec"
import { type Schema, structureOf } from "./parts.ts"

export type Fields = Record<string, unknown>

export const isFields = (value: unknown): value is Fields =>
  typeof value === "object" && value !== null && (value.constructor === Object || kindOf(value) === "Object")

/** The parts that a value has gained, with their paths. All elements of an array have one path. */
export type Added = Array<readonly [path: ReadonlyArray<string>, part: unknown]>

/** A path as a list from its end, so that a step copies nothing. */
type Trail = { readonly step: string; readonly parent: Trail } | undefined

const stepsTo = (trail: Trail): Array<string> => (trail === undefined ? [] : [...stepsTo(trail.parent), trail.step])

/** Changes the value in place and returns it; a promise of it only if the schema is asynchronous. */
export const withDefaults = (schema: Schema, value: unknown, added?: Added): unknown => {
  const pending: Array<Promise<void>> = []
  fill(schema, value, pending, added, undefined)
  return pending.length === 0 ? value : Promise.all(pending).then(() => value)
}

const fill = (
  schema: Schema,
  value: unknown,
  pending: Array<Promise<void>>,
  added: Added | undefined,
  parent: Trail
): void => {
  if (typeof value !== "object" || value === null) return
  const structure = structureOf(schema)
  if (structure.type === "wrapper") fill(structure.inner, value, pending, added, parent)
  else if (structure.type === "array" && Array.isArray(value)) {
    for (const element of value) fill(structure.element, element, pending, added, { step: eachElement, parent })
  } else if (structure.type === "object" && isFields(value)) {
    for (const [name, field] of structure.fields) {
      if (value[name] !== undefined) fill(field, value[name], pending, added, { step: name, parent })
      else probe(field, undefined, pending, (output) => addAbsent(value, { [name]: output }, added, parent))
    }
  } else if (structure.type === "opaque") {
    probe(schema, copyOf(value), pending, (output) => addAbsent(value, output, added, parent))
  }
}

const probe = (schema: Schema, input: unknown, pending: Array<Promise<void>>, use: (output: unknown) => void): void => {
  const onResult = (result: Result): void => {
    if (result !== undefined && result.issues === undefined) use(result.value)
  }
  const result = tried(schema, input)
  if (result instanceof Promise) pending.push(result.then(onResult))
  else onResult(result)
}

type Result = StandardSchemaV1.Result<unknown> | undefined

/** Undefined if the schema throws. A transform may do so when it gets its own output, and that is no error of the program. */
export const tried = (schema: Schema, input: unknown): Result | Promise<Result> => {
  try {
    const result = schema["~standard"].validate(input)
    return "then" in result ? Promise.resolve(result).catch(() => undefined) : result
  } catch {
    return undefined
  }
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
