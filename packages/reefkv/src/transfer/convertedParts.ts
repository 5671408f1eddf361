/**
 * The parts of a row that a transform of the program has made. The schema describes only their input, so it cannot tell an
 * exported value from an edited one. An export therefore has a digest of each such field.
 */
import { createHash } from "node:crypto"
import type { Option, Outline } from "../schemas/Outline.ts"
import { isFields } from "../schemas/withDefaults.ts"
import { fieldOf } from "./fieldTypes.ts"
import { toTagged } from "./taggedJson.ts"

/** A lazy schema can make new parts without end. */
const partsMax = 10_000
/** 48 bits. A digest finds edits, and is no signature. */
const digestChars = 8

const converts = ({ isMade, isTidied }: Option): boolean => isMade === true && isTidied !== true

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

/** A value that is no object counts as one field without a name. */
const fieldsOf = (value: unknown): Map<string, unknown> =>
  new Map(isFields(value) ? Object.entries(value) : [["", value]])

const digestOf = (part: unknown): string =>
  createHash("sha256")
    .update(JSON.stringify(toTagged(part)))
    .digest("base64url")
    .slice(0, digestChars)

export const digestsOf = (outline: Outline, value: unknown): Record<string, string> =>
  Object.fromEntries(
    [...fieldsOf(value)]
      .filter(([name]) => !isFields(value) || isConvertedField(outline, name))
      .map(([name, part]) => [name, digestOf(part)])
  )

/** The fields that differ from their digests. Without digests, none is known. */
export const editedFieldsOf = (outline: Outline, value: unknown, digests: unknown): ReadonlyArray<string> => {
  if (!isFields(digests)) return []
  const fields = fieldsOf(value)
  return [...new Set([...Object.keys(digests), ...fields.keys()])].filter((name) =>
    Object.hasOwn(digests, name) ? digests[name] !== digestOf(fields.get(name)) : isConvertedField(outline, name)
  )
}
