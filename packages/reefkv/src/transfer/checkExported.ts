/**
 * Checks an exported value, which may have been edited, against the schema. The value is already the schema's output, so the
 * result of the check is discarded, and complaints about what a transform or a newer program has made do not count.
 */
import { copyOf, shownPath } from "@reefkv/format"
import type { StandardSchemaV1 } from "@standard-schema/spec"
import type { AnyCollection } from "../collections/Collection.ts"
import { inputOutlineOf } from "../schemas/inputOutlineOf.ts"
import { elementIn, fieldIn, isMade, type Outline } from "../schemas/Outline.ts"
import { pathOf } from "../schemas/validated.ts"
import { BadInput } from "./FileRow.ts"

/** Whether the schema describes the stored part at the path, and not only the input that it was made from. */
const describes = (outline: Outline, [name, ...rest]: ReadonlyArray<PropertyKey>): boolean => {
  if (isMade(outline)) return false
  // A union or a check of a whole object complains at its own path about a part.
  if (name === undefined) return !hasMadePart(outline)
  const objects = outline().filter((option) => option.type === "object")
  if (objects.length === 0) {
    const type = outline().find((option) => option.type === "map" || option.type === "set")?.type
    return describes(elementIn(outline, type === "map" || type === "set" ? type : "array", Number(name)), rest)
  }
  const field = fieldIn(objects, String(name))
  return field !== undefined && describes(field, rest)
}

const hasMadePart = (outline: Outline, seen = new Set<Outline>()): boolean => {
  if (seen.has(outline)) return false
  seen.add(outline)
  return outline().some(
    (option) =>
      option.isMade === true ||
      [
        ...(option.type === "object" ? option.fields.values() : option.type === "array" ? option.first : []),
        ...("rest" in option && option.rest !== undefined ? [option.rest] : [])
      ].some((part) => seen.size > partsMax || hasMadePart(part, seen))
  )
}
/** A lazy schema can make new parts without end. */
const partsMax = 10_000

export const checkExported = async ({ schema }: AnyCollection, value: unknown): Promise<void> => {
  const outline = inputOutlineOf(schema)
  if (outline === undefined) return
  let issues: ReadonlyArray<StandardSchemaV1.Issue>
  try {
    issues = (await schema["~standard"].validate(copyOf(value))).issues ?? []
  } catch (error) {
    // A transform need not be able to take its own output.
    if (hasMadePart(outline)) return
    throw error
  }
  const issue = Array.from(issues).find(
    (one) => !("code" in one && one.code === "unrecognized_keys") && describes(outline, pathOf(one))
  )
  if (issue === undefined) return
  const problem = `${shownPath(pathOf(issue)) || "the value"}: ${issue.message}`
  throw new BadInput(`${problem}. Without --definition, an exported row is stored unchecked`)
}
