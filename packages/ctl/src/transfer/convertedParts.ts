/**
 * Detects edits to the parts of a row that the program's transforms produced. The schema describes only the input of a
 * transform, so it cannot tell an exported value from an edited one. An export therefore includes a digest of each such
 * field. It also includes a digest of each stored field that does not fit the schema, such as a text written before
 * `trim()` was added.
 */
import { createHash } from "node:crypto"
import { type Form, isFields, nodesIn, type SchemaNode, variantsOf } from "@reefkv/database"
import { fieldOf } from "./fieldTypes.ts"
import { toTagged } from "./taggedJson.ts"

/** Limits the traversal, because a lazy schema can generate new parts endlessly. */
const partsMax = 10_000
/** Eight characters hold 48 bits. That is enough, because a digest only detects edits and is not a signature. */
const digestChars = 8
/**
 * Appended to the digest of a field that did not fit the schema at export time. All other fields must fit the import's
 * definition, which may be stricter.
 */
const misfitMark = "!"

const converts = ({ hasTransform, isTidied }: Form): boolean => hasTransform === true && isTidied !== true

/**
 * True if a transform produces this part. Trimming a text or changing its case does not count, because the schema still
 * describes the result.
 */
export const isConverted = (node: SchemaNode): boolean => node.inputs.some(converts)

export const hasConvertedPart = (node: SchemaNode, seen = new Set<SchemaNode>()): boolean => {
  if (seen.has(node)) return false
  seen.add(node)
  return node.inputs.some(
    (option) => converts(option) || nodesIn(option).some((part) => seen.size > partsMax || hasConvertedPart(part, seen))
  )
}

/** True if a transform produced the field or a part of it. An undefined `name` means the whole value. */
export const isConvertedField = (node: SchemaNode, name: string | undefined): boolean => {
  const part = name === undefined ? node : fieldOf(node, name)
  return isConverted(node) || (part !== undefined && hasConvertedPart(part))
}

/**
 * Returns the value's fields, plus the schema's fields that the value lacks. A value that is not an object counts as
 * one field with an empty name.
 */
export const fieldsOf = (node: SchemaNode, value: unknown): Map<string, unknown> => {
  if (!isFields(value)) return new Map([["", value]])
  const fields = new Map(Object.entries(value))
  const [first, ...others] = variantsOf(node, value)
  for (const name of first?.fields.keys() ?? []) {
    if (!fields.has(name) && others.every((other) => other.fields.has(name))) fields.set(name, undefined)
  }
  return fields
}

export const fieldAt = (value: unknown, path: ReadonlyArray<PropertyKey>): string =>
  isFields(value) ? String(path[0] ?? "") : ""

export const digestOfJson = (json: unknown): string =>
  createHash("sha256").update(JSON.stringify(json)).digest("base64url").slice(0, digestChars)

export const digestOf = (part: unknown): string => digestOfJson(toTagged(part))

export const digestsOf = (node: SchemaNode, value: unknown, misfits: ReadonlyArray<string>): Record<string, string> =>
  Object.fromEntries(
    [...fieldsOf(node, value)]
      .filter(([name]) => !isFields(value) || misfits.includes(name) || isConvertedField(node, name))
      .map(([name, part]) => [name, digestOf(part) + (misfits.includes(name) ? misfitMark : "")])
  )

export const wasExportedAs = (digests: unknown, name: string, part: unknown): boolean =>
  isFields(digests) && Object.hasOwn(digests, name) && String(digests[name]).startsWith(digestOf(part))

export const wasMisfit = (digests: unknown, name: string): boolean =>
  isFields(digests) && String(digests[name]).endsWith(misfitMark)

/** Returns the fields that differ from their digests. Returns an empty list if the row has no digests. */
export const editedFieldsOf = (node: SchemaNode, value: unknown, digests: unknown): ReadonlyArray<string> => {
  if (!isFields(digests)) return []
  const fields = fieldsOf(node, value)
  return [...new Set([...Object.keys(digests), ...fields.keys()])].filter((name) =>
    Object.hasOwn(digests, name)
      ? !wasExportedAs(digests, name, fields.get(name))
      : fields.get(name) !== undefined && isConvertedField(node, name)
  )
}
