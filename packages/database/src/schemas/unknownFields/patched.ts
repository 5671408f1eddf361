/**
 * Applies the fields of a `patch`, as an `update` that spreads them into the row would. Unlike an `update`, a patch
 * succeeds if an untouched field violates a constraint, because an earlier schema may have allowed its value.
 */

import { CollectionError, type CollectionErrorDetails, errorIn } from "../../errors/errors.ts"
import { shown } from "../../format/shown.ts"
import { knownTreeOf } from "../libraries/treeOf.ts"
import { type Fields, isFields } from "../structure/Fields.ts"
import { fieldIn, hasTransform, isOpen, sampleOf, variantsOf } from "../structure/inputs.ts"
import { isUnchecked } from "../structure/parts.ts"
import { outputFor, pathOf, type Schema } from "../tree/Schema.ts"
import type { SchemaNode } from "../tree/SchemaNode.ts"
import { isBetween } from "../validation/generated.ts"
import { awaited, run, type Steps } from "../validation/steps.ts"
import { inDoubt } from "../validation/validated.ts"
import { takenCopyOf } from "../values/copies.ts"
import { countNaN } from "../values/leaves.ts"
import { without } from "../values/paths.ts"
import { skipping } from "./converted.ts"
import { declaredPartOf } from "./hidden.ts"
import { rewrittenInPart } from "./untouched.ts"

/** Validates the fields of a patch as far as that is possible without a row, and returns a copy. */
export const checkedPatch = (schema: Schema, fields: unknown, details: CollectionErrorDetails): Fields => {
  if (!isFields(fields)) {
    throw errorIn(details.collection, `patch needs a plain object with the new fields, got ${shown(fields)}`)
  }
  const own = copyOfFields(fields)
  // Refuse undefined, so that a variable that was never set neither erases a field nor is silently ignored.
  const unset = Object.keys(own).find((name) => own[name] === undefined)
  if (unset !== undefined) {
    throw inDoubt(
      [unset],
      "is undefined in the patch. Leave it out to keep the field, or remove the field with update",
      details
    )
  }
  checkKnown(nodeOfFields(schema), {}, own, details)
  return own
}

/**
 * Returns the patched value. `fields` must be a result of `checkedPatch`. Returns a promise only if the schema is
 * asynchronous.
 */
export const patched = (schema: Schema, stored: unknown, fields: Fields, details: CollectionErrorDetails): unknown => {
  if (!isFields(stored))
    throw new CollectionError("invalid-value", "patch needs a row that is an object; use update", details)
  return isUnchecked(schema)
    ? { ...stored, ...copyOfFields(fields) }
    : run(throughSchema(schema, stored, fields, details))
}

function* throughSchema(
  schema: Schema,
  stored: Fields,
  fields: Fields,
  details: CollectionErrorDetails
): Steps<unknown> {
  const node = nodeOfFields(schema)
  const row = { ...stored, ...fields }
  checkKnown(node, row, fields, details)
  const names = Object.keys(fields)
  const change = (visible: unknown) => ({ ...(visible as Fields), ...copyOfFields(fields) })
  const write = (own: Schema) => rewrittenInPart(own, stored, change, details, names)
  let value: unknown
  try {
    value = yield* write(schema)
  } catch (error) {
    const issues = error instanceof CollectionError ? error.issues : []
    const skipped = issues.length > 0 && node !== undefined ? untouchedIn(node, stored, fields, issues) : []
    if (skipped.length === 0) throw error
    const passing = yield* skipping(schema, skipped)
    if (node !== undefined && (yield* computesFromMissing(passing, node, row, skipped))) throw error
    value = yield* write(passing)
    // A transform that computes with a skipped value of the wrong type, or with a missing one, usually gets NaN.
    if (countNaN(value) > countNaN(row)) throw error
  }
  // Check the output for stripped fields. For an untagged union, or an unsupported library, only the output shows which
  // fields the schema knows.
  const isStripped = (name: string) => isFields(value) && !Object.hasOwn(value, name) && !mayConsume(node, row)
  for (const name of names) if (isStripped(name)) throw unknownField(name, details)
  return value
}

/** Returns whether a transform of the row gives another result if the row has the required fields that it lacks. */
function* computesFromMissing(
  passing: Schema,
  node: SchemaNode,
  row: Fields,
  skipped: ReadonlyArray<string>
): Steps<boolean> {
  if (!hasTransform(node)) return false
  const fields = variantsOf(node, row).flatMap((one) => [...one.fields.values()])
  const missing = fields.filter(({ name }) => row[name] === undefined && skipped.includes(name))
  const filled = { ...row, ...Object.fromEntries(missing.map((one) => [one.name, sampleOf(one.node, 1, 1)])) }
  const outputs: Array<unknown> = []
  // The third run tells a reading of the clock from a dependence on the samples.
  for (const input of missing.length === 0 ? [] : [row, filled, row]) {
    const output = yield* awaited(outputFor(passing, declaredPartOf(passing, input)))
    outputs.push(
      without(
        output,
        missing.map(({ name }) => [name])
      )
    )
  }
  // A check of the whole row can refuse a sample, which then shows nothing.
  return outputs[1] !== undefined && !isBetween(outputs[0], outputs[1], outputs[2])
}

/**
 * Returns the fields that the schema can skip, including the required ones that the row lacks. The tag of a union is
 * not skipped, and neither is any field if the patch changes the member. An absent field that is optional is not
 * skipped, so that it gets its default.
 */
const untouchedIn = (
  node: SchemaNode,
  stored: Fields,
  fields: Fields,
  issues: CollectionError["issues"]
): ReadonlyArray<string> => {
  const variants = variantsOf(node, { ...stored, ...fields })
  if (variants[0] !== variantsOf(node, stored)[0]) return []
  const isUnion = node.inputs.filter(({ type }) => type === "object").length > 1
  const names = new Set(variants.flatMap((one) => [...one.fields.keys()]))
  return [...names].filter((name) => {
    const options = fieldIn(variants, name)?.inputs ?? []
    if (Object.hasOwn(fields, name)) return false
    const isOptional =
      options.some(({ type }) => type === "undefined") || !issues.some((issue) => (pathOf(issue)[0] ?? name) === name)
    if (stored[name] === undefined && isOptional) return false
    if (!isUnion) return true
    // In a union without a tag, every field without a transform can decide the member.
    return variants.length === 1 ? options.some(({ isLiteral }) => !isLiteral) : options.some((one) => one.hasTransform)
  })
}

const mayConsume = (node: SchemaNode | undefined, row: Fields): boolean =>
  node !== undefined && (hasTransform(node) || variantsOf(node, row).length === 1)

const copyOfFields = (fields: Fields): Fields => takenCopyOf({ ...fields }) ?? fields

const nodeOfFields = (schema: Schema): SchemaNode | undefined => {
  const node = knownTreeOf(schema)
  return node === undefined || isOpen(node) ? undefined : node
}

/**
 * Throws if the patch has a field that the schema does not know. `row` selects the member of a discriminated union. A
 * row that fits no member is left for the schema to refuse.
 */
const checkKnown = (
  node: SchemaNode | undefined,
  row: Fields,
  fields: Fields,
  details: CollectionErrorDetails
): void => {
  const variants = node === undefined ? [] : variantsOf(node, row)
  const name = Object.keys(fields).find((one) => variants.length > 0 && fieldIn(variants, one) === undefined)
  if (name !== undefined) throw unknownField(name, details)
}

const unknownField = (name: string, details: CollectionErrorDetails): CollectionError =>
  inDoubt(
    [name],
    "is in the patch, but the schema has no such field in this row. To replace the row, use update or put",
    details
  )
