/**
 * The parts of a row that a transform of the program has made. The schema describes only their input, so it cannot tell an
 * exported value from an edited one. An export therefore has a digest of each such field, and of each field that was
 * stored although it does not fit the schema, such as a text from before a `trim()`.
 */
import { createHash } from "node:crypto"
import { isFields, type Option, type Outline, variantsOf } from "@reefkv/database/internal/rows"
import { fieldOf } from "./fieldTypes.ts"
import { toTagged } from "./taggedJson.ts"

/** A lazy schema can make new parts without end. */
const partsMax = 10_000
/** 48 bits. A digest finds edits, and is no signature. */
const digestChars = 8
/** Follows the digest of a field that did not fit. Any other field must fit the definition of the import, which may be stricter. */
const misfitMark = "!"

const converts = ({ hasTransform, isTidied }: Option): boolean => hasTransform === true && isTidied !== true

/** The schema still describes a text that it only trims, or whose case it changes. */
export const isConverted = (outline: Outline): boolean => outline().some(converts)

export const hasConvertedPart = (outline: Outline, seen = new Set<Outline>()): boolean => {
  if (seen.has(outline)) return false
  seen.add(outline)
  return outline().some(
    (option) =>
      converts(option) ||
      [
        ...(option.type === "object" ? option.fields.values() : option.type === "array" ? option.first : []),
        ...("rest" in option && option.rest !== undefined ? [option.rest] : [])
      ].some((part) => seen.size > partsMax || hasConvertedPart(part, seen))
  )
}

/** Whether a transform has made the field or a part of it. Undefined stands for the whole value. */
export const isConvertedField = (outline: Outline, name: string | undefined): boolean => {
  const part = name === undefined ? outline : fieldOf(outline, name)
  return isConverted(outline) || (part !== undefined && hasConvertedPart(part))
}

/** With the absent fields of the schema. A value that is no object counts as one field without a name. */
export const fieldsOf = (outline: Outline, value: unknown): Map<string, unknown> => {
  if (!isFields(value)) return new Map([["", value]])
  const fields = new Map(Object.entries(value))
  const [first, ...others] = variantsOf(outline, value)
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

export const digestsOf = (outline: Outline, value: unknown, misfits: ReadonlyArray<string>): Record<string, string> =>
  Object.fromEntries(
    [...fieldsOf(outline, value)]
      .filter(([name]) => !isFields(value) || misfits.includes(name) || isConvertedField(outline, name))
      .map(([name, part]) => [name, digestOf(part) + (misfits.includes(name) ? misfitMark : "")])
  )

export const wasExportedAs = (digests: unknown, name: string, part: unknown): boolean =>
  isFields(digests) && Object.hasOwn(digests, name) && String(digests[name]).startsWith(digestOf(part))

export const wasMisfit = (digests: unknown, name: string): boolean =>
  isFields(digests) && String(digests[name]).endsWith(misfitMark)

/** The fields that differ from their digests. Without digests, none is known. */
export const editedFieldsOf = (outline: Outline, value: unknown, digests: unknown): ReadonlyArray<string> => {
  if (!isFields(digests)) return []
  const fields = fieldsOf(outline, value)
  return [...new Set([...Object.keys(digests), ...fields.keys()])].filter((name) =>
    Object.hasOwn(digests, name)
      ? !wasExportedAs(digests, name, fields.get(name))
      : fields.get(name) !== undefined && isConvertedField(outline, name)
  )
}
