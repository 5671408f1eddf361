/**
 * Finds the required fields of a value that are missing or have the wrong basic type, according to the output type that
 * the schema declares. This is deliberately much weaker than a validation. A stored value is an output, which a schema
 * need not accept as input, and programs do work with rows that fail a refinement.
 */

import { expandsBeyond } from "../../format/expansion.ts"
import { treeOf } from "../libraries/treeOf.ts"
import type { Schema } from "../tree/Schema.ts"
import {
  type BasicType,
  basicTypeOf,
  basicTypesOf,
  type Field,
  type Form,
  type SchemaNode
} from "../tree/SchemaNode.ts"
import { isEqual } from "../values/compare.ts"
import type { Path } from "./validated.ts"

export interface TypeMismatch {
  readonly path: Path
  readonly expected: ReadonlyArray<BasicType>
  /** The value's actual type. Undefined for a function or a symbol. */
  readonly found: BasicType | undefined
}

/**
 * Returns the mismatches of a value. A value that is too large to traverse has none, because its encoding will refuse
 * it anyway.
 */
export const typeMismatchesIn = (schema: Schema, value: unknown): ReadonlyArray<TypeMismatch> =>
  expandsBeyond(value) ? [] : mismatchesAt(treeOf(schema).outputs, value, [], new Set())

const mismatchesAt = (
  outputs: ReadonlyArray<Form>,
  value: unknown,
  path: Path,
  parents: Set<unknown>
): ReadonlyArray<TypeMismatch> => {
  // Stop at a cycle, which the encoding reports later.
  if (parents.has(value) || outputs.some(({ type }) => type === "unknown")) return []
  if (outputs.some(isOverwritten)) {
    // An `overwrite` may return another type, so report only NaN and invalid dates, which indicate a failed conversion.
    const stated = outputs.filter((one) => !isOverwritten(one))
    return mismatchesAt(stated, value, path, parents).filter(({ found }) => found === "NaN" || found === "invalid date")
  }
  const found = basicTypeOf(value)
  const isObject = typeof value === "object" && value !== null
  const candidates = outputs.filter((one) => one.type === found || (isObject && one.isAnyObject))
  if (candidates.length === 0) {
    const expected = new Set(basicTypesOf(outputs))
    // A missing nullable field reads as null.
    const isOptional = expected.has("undefined") || (found === "undefined" && expected.has("null"))
    if (isOptional || expected.size === 0 || outputs.some((one) => excuses(one, found))) return []
    return [{ path, expected: [...expected], found }]
  }
  if (!isObject) return []
  parents.add(value)
  // It suffices if one member of a union fits. Otherwise the mismatches of the closest member are reported.
  let fewest: ReadonlyArray<TypeMismatch> | undefined
  for (const candidate of withMatchingTags(candidates, value)) {
    const mismatches = partsOf(candidate, value).flatMap(([step, inner, part]) =>
      mismatchesAt(inner.outputs, part, [...path, step], parents)
    )
    if (fewest === undefined || mismatches.length < fewest.length) fewest = mismatches
    if (fewest.length === 0) break
  }
  parents.delete(value)
  if (fewest === undefined || fewest.length === 0) return []
  // Accept a value that equals the default, because a default that the library does not validate may lack required
  // fields.
  return outputs.some((one) => one.type === "default" && isEqual(one.make?.(), value)) ? [] : fewest
}

const isOverwritten = ({ type }: Form): boolean => type === "overwritten"

const excuses = (output: Form, found: BasicType | undefined): boolean =>
  output.type === "not required" ? output.absent === found : isDefaultOf(output, found)

/**
 * Returns whether the output is a default of the found type. Zod does not validate a default, so
 * `z.number().default(NaN)` has NaN as an output.
 */
const isDefaultOf = (output: Form, found: BasicType | undefined): boolean =>
  output.type === "default" && (found === "undefined" || (output.make && basicTypeOf(output.make())) === found)

/** Returns the members of a union whose literal fields match the value, or all members if none matches. */
const withMatchingTags = (members: ReadonlyArray<Form>, value: object): ReadonlyArray<Form> => {
  if (members.length === 1) return members
  const isOtherTag = ({ name, node }: Field): boolean =>
    node.outputs.every(({ literal = null }) => literal !== null && literal !== Reflect.get(value, name))
  const matching = members.filter((member) => !member.fields.values().some(isOtherTag))
  return matching.length > 0 ? matching : members
}

type Child = readonly [step: unknown, node: SchemaNode, part: unknown]

const partsOf = ({ fields, items, rest, type }: Form, value: object): ReadonlyArray<Child> => {
  if (rest === undefined) return []
  if (type === "object") {
    // Skip undefined values of other keys, because no key of a record is required.
    const others = Object.entries(value).filter(([name, part]) => part !== undefined && !fields.has(name))
    return [
      ...Array.from(fields, ([name, { node }]): Child => [name, node, Reflect.get(value, name)]),
      ...others.map(([name, part]): Child => [name, rest, part])
    ]
  }
  if (type === "map") return Array.from(value as Map<unknown, unknown>, ([key, part]): Child => [key, rest, part])
  return Array.from(value as Iterable<unknown>, (part, i): Child => [i, items[i] ?? rest, part])
}
