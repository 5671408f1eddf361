/** The top-level fields that a schema states as required in both its input and its output. */
import { orElse } from "./compare.ts"
import type { Output } from "./Output.ts"
import { memoized, type Schema } from "./Part.ts"
import { statedOutputsOf } from "./statedOutputs.ts"
import { type Fields, isFields } from "./withDefaults.ts"

/** Zod checks neither a default nor the result of `overwrite`, so these can be any value. */
const isUnstated = ({ type }: Output): boolean => type === "unknown" || type === "overwritten" || type === "default"

const allowsAbsence = (output: Output): boolean =>
  isUnstated(output) || (output.type === "not required" ? output.absent : output.type) === "undefined"

const isRequired = (outputs: ReadonlyArray<Output> = []): boolean => outputs.length > 0 && !outputs.some(allowsAbsence)

const requiredIn = (outputs: ReadonlyArray<Output>): ReadonlyArray<string> => {
  if (outputs.some(isUnstated)) return []
  const objects = outputs.filter((one) => one.type === "object")
  const names = [...(objects[0]?.fields.keys() ?? [])]
  return names.filter((name) => objects.every(({ fields }) => isRequired(fields.get(name)?.())))
}

/** In a union, all of its objects must require the field. Never throws, although the getter of a lazy schema can. */
export const requiredFieldsOf = memoized(
  (schema: Schema): ReadonlyArray<string> => orElse(() => requiredIn(statedOutputsOf(schema)()), [])
)

/** Most rows have their fields in the order of the schema, and a `for in` loop reads them without a lookup by name. */
const countInOrder = (required: ReadonlyArray<string>, value: Fields): number => {
  let count = 0
  for (const name in value) {
    if (name === required[count] && value[name] !== undefined && ++count === required.length) break
  }
  return count
}

/** `required` comes from `requiredFieldsOf`. Only a plain object can lack a field. */
export const lacksAnyOf = (required: ReadonlyArray<string>, value: unknown): value is Fields => {
  if (required.length === 0 || !isFields(value)) return false
  for (let i = countInOrder(required, value); i < required.length; i++) {
    if (value[required[i]!] === undefined) return true
  }
  return false
}
