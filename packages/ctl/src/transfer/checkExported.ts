/**
 * Validates an exported value against the schema, because it may have been edited. The value is already the schema's
 * output, so the validator's result is not stored. Issues about fields that a newer program added are ignored. Issues
 * about parts that a transform produced, or that did not fit the schema at export time, are ignored unless those parts
 * were edited.
 */

import {
  type AnyCollection,
  copyOf,
  elementIn,
  fieldIn,
  isEqual,
  isFields,
  knownTreeOf,
  pathOf,
  type SchemaNode,
  shown,
  shownPath
} from "@reefkv/database"
import type { StandardSchemaV1 } from "@standard-schema/spec"
import { editedFieldsOf, fieldAt, hasConvertedPart, isConverted, wasMisfit } from "./convertedParts.ts"
import { BadInput, type FileRow } from "./FileRow.ts"
import { type Misfit, misfitsOf, type Path, untidyTexts } from "./misfits.ts"

/**
 * True if the schema describes the stored part at the path. False if it describes only the input from which a transform
 * made that part.
 */
const describes = (node: SchemaNode, [name, ...rest]: Path): boolean => {
  if (isConverted(node)) return false
  // A union or a whole-object check reports an issue at its own path even if a nested part caused it, so no nested part
  // may be converted.
  if (name === undefined) return !hasConvertedPart(node)
  const objects = node.inputs.filter((option) => option.type === "object")
  if (objects.length === 0) {
    const type = node.inputs.find((option) => option.type === "map" || option.type === "set")?.type
    return describes(elementIn(node, type === "map" || type === "set" ? type : "array", Number(name)), rest)
  }
  const field = fieldIn(objects, String(name))
  return field !== undefined && describes(field, rest)
}

const refusal = (path: Path, problem: string): BadInput =>
  new BadInput(
    `${shownPath(path) || "the value"}: ${problem}. Without --definition, an exported row is stored unchecked`
  )

const asInput = "To import the row as new input, give only the schema's input, without a version"

export const checkExported = async (
  { schema }: AnyCollection,
  { digests, isEdited, value }: FileRow
): Promise<void> => {
  const node = knownTreeOf(schema)
  if (node === undefined) return
  const edited = isEdited === false ? [] : editedFieldsOf(node, value, digests)
  // A transform of the whole value can compute any field from an edited one.
  const isByField = isFields(value) && !isConverted(node)
  const counts = (path: Path): boolean => {
    const field = fieldAt(value, path)
    if (wasMisfit(digests, field)) return edited.includes(field)
    return describes(node, path) || (path.length > 0 && isByField ? edited.includes(field) : edited.length > 0)
  }
  const checkTexts = (misfits: Iterable<Misfit>): void => {
    for (const [path, text] of misfits) {
      if (text !== undefined && counts(path))
        throw refusal(path, `the schema stores this text as ${shown(text)}, so write it that way`)
    }
  }
  let result: StandardSchemaV1.Result<unknown>
  try {
    result = await schema["~standard"].validate(copyOf(value))
  } catch (error) {
    // A transform may throw on its own output, so the error counts only if the schema describes the value or the value
    // was edited.
    if (counts([])) throw error
    return checkTexts(await misfitsOf(node, value))
  }
  if (result.issues !== undefined) {
    const issue = Array.from(result.issues).find(
      (one) => !("code" in one && one.code === "unrecognized_keys") && counts(pathOf(one))
    )
    if (issue === undefined) return checkTexts(await misfitsOf(node, value))
    throw refusal(pathOf(issue), describes(node, pathOf(issue)) ? issue.message : `${issue.message}. ${asInput}`)
  }
  const output = result.value
  checkTexts(untidyTexts(value, output))
  if (edited.length === 0 || isByField || !isFields(value) || !isFields(output)) return
  const stale = Object.keys(output).find((name) => !isEqual(output[name], value[name]))
  if (stale !== undefined)
    throw refusal([stale], `the row was edited, and the schema computes another value. ${asInput}`)
}
