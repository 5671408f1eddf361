/** The top-level fields that a schema states as required in both its input and its output. */

import { treeOf } from "../libraries/treeOf.ts"
import { type Fields, isFields } from "../structure/Fields.ts"
import { memoized, type Schema } from "../tree/Schema.ts"
import type { Form } from "../tree/SchemaNode.ts"
import { orElse } from "../values/compare.ts"

/**
 * Returns whether an output can be any value. That includes a default and the result of `overwrite`, because zod
 * validates neither.
 */
const isUnstated = ({ type }: Form): boolean => type === "unknown" || type === "overwritten" || type === "default"

const allowsAbsence = (output: Form): boolean =>
  isUnstated(output) || (output.type === "not required" ? output.absent : output.type) === "undefined"

const isRequired = (outputs: ReadonlyArray<Form> = []): boolean => outputs.length > 0 && !outputs.some(allowsAbsence)

const requiredIn = (outputs: ReadonlyArray<Form>): ReadonlyArray<string> => {
  if (outputs.some(isUnstated)) return []
  const objects = outputs.filter((one) => one.type === "object")
  const names = [...(objects[0]?.fields.keys() ?? [])]
  return names.filter((name) => objects.every(({ fields }) => isRequired(fields.get(name)?.node.outputs)))
}

/**
 * Returns the schema's required fields. In a union, a field counts only if all object members require it. Never throws,
 * even if the getter of a lazy schema does.
 */
export const requiredFieldsOf = memoized(
  (schema: Schema): ReadonlyArray<string> => orElse(() => requiredIn(treeOf(schema).outputs), [])
)

/**
 * Counts how many of the required fields the value has in the schema's order. This is a fast path: most rows have that
 * order, and a `for in` loop reads their fields without a lookup by name.
 */
const countInOrder = (required: ReadonlyArray<string>, value: Fields): number => {
  let count = 0
  for (const name in value) {
    if (name === required[count] && value[name] !== undefined && ++count === required.length) break
  }
  return count
}

/**
 * Returns whether the value lacks one of the `required` fields, which come from `requiredFieldsOf`. Returns false for
 * any value that is not a plain object.
 */
export const lacksAnyOf = (required: ReadonlyArray<string>, value: unknown): value is Fields => {
  if (required.length === 0 || !isFields(value)) return false
  for (let i = countInOrder(required, value); i < required.length; i++) {
    if (value[required[i]!] === undefined) return true
  }
  return false
}
