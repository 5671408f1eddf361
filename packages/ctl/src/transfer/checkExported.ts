/**
 * Checks an exported value, which may have been edited, against the schema. The value is already the schema's output, so the
 * result of the check is not stored. Complaints about what a newer program has made do not count, and neither do those about
 * what a transform has made or what did not fit at the export, unless it was edited.
 */

import {
  type AnyCollection,
  elementIn,
  fieldIn,
  inputOutlineOf,
  isEqual,
  isFields,
  type Outline,
  pathOf
} from "@reefkv/database/internal/rows"
import { copyOf, shown, shownPath } from "@reefkv/format"
import type { StandardSchemaV1 } from "@standard-schema/spec"
import { editedFieldsOf, fieldAt, hasConvertedPart, isConverted, wasMisfit } from "./convertedParts.ts"
import { BadInput, type FileRow } from "./FileRow.ts"
import { type Misfit, misfitsOf, type Path, untidyTexts } from "./misfits.ts"

/** Whether the schema describes the stored part at the path, and not only the input that it was made from. */
const describes = (outline: Outline, [name, ...rest]: Path): boolean => {
  if (isConverted(outline)) return false
  // A union or a check of a whole object complains at its own path about a part.
  if (name === undefined) return !hasConvertedPart(outline)
  const objects = outline().filter((option) => option.type === "object")
  if (objects.length === 0) {
    const type = outline().find((option) => option.type === "map" || option.type === "set")?.type
    return describes(elementIn(outline, type === "map" || type === "set" ? type : "array", Number(name)), rest)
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
  const outline = inputOutlineOf(schema)
  if (outline === undefined) return
  const edited = isEdited === false ? [] : editedFieldsOf(outline, value, digests)
  // A transform of the whole value can compute any field from an edited one.
  const isByField = isFields(value) && !isConverted(outline)
  const counts = (path: Path): boolean => {
    const field = fieldAt(value, path)
    if (wasMisfit(digests, field)) return edited.includes(field)
    return describes(outline, path) || (path.length > 0 && isByField ? edited.includes(field) : edited.length > 0)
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
    // A transform need not be able to take its own output.
    if (counts([])) throw error
    return checkTexts(await misfitsOf(outline, value))
  }
  if (result.issues !== undefined) {
    const issue = Array.from(result.issues).find(
      (one) => !("code" in one && one.code === "unrecognized_keys") && counts(pathOf(one))
    )
    if (issue === undefined) return checkTexts(await misfitsOf(outline, value))
    throw refusal(pathOf(issue), describes(outline, pathOf(issue)) ? issue.message : `${issue.message}. ${asInput}`)
  }
  const output = result.value
  checkTexts(untidyTexts(value, output))
  if (edited.length === 0 || isByField || !isFields(value) || !isFields(output)) return
  const stale = Object.keys(output).find((name) => !isEqual(output[name], value[name]))
  if (stale !== undefined)
    throw refusal([stale], `the row was edited, and the schema computes another value. ${asInput}`)
}
