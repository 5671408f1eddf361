/**
 * Detects whether an exported row was edited, so that an import can run `onWrite` for it. The digest covers the decoded
 * key and value, so the order of fields or columns and the spelling of numbers do not matter.
 *
 * Release 0.6 rejects an exported row with an unknown property. The row's digest is therefore stored as an entry of
 * `digests`, under a name that is not a field of the value. The entry begins with the digest of an absent field, which
 * is the only part that 0.6 compares.
 */

import type { KeyPart } from "@reefkv/database"
import { isFields } from "@reefkv/database"
import { digestOf, digestOfJson } from "./convertedParts.ts"
import type { FileRow } from "./FileRow.ts"
import { isTag, toTagged } from "./taggedJson.ts"

const absent = digestOf(undefined)
const rowDigest = new RegExp(`^${absent}\\.([\\w-]+)\\.([\\w-]+)$`)

const isUndefined = (json: unknown): boolean => isTag(json) && Object.hasOwn(json as object, "$undefined")

/** Sorts the fields in a result of `toTagged`. Undefined fields are dropped, so that they equal absent fields. */
const sorted = (json: unknown): unknown => {
  if (Array.isArray(json)) return json.map(sorted)
  if (!isFields(json)) return json
  const names = Object.keys(json).filter((name) => !isUndefined(json[name]))
  return Object.fromEntries(names.sort().map((name) => [name, sorted(json[name])]))
}

const digestOfValue = (value: unknown): string => digestOfJson(sorted(toTagged(value)))

const digestOfKey = (key: ReadonlyArray<KeyPart>): string =>
  digestOf(key.map((part) => (part instanceof Uint8Array ? new Uint8Array(part) : part)))

export const withRowDigest = (
  digests: Record<string, string> | undefined,
  key: ReadonlyArray<KeyPart>,
  value: unknown
): Record<string, string> => {
  let name = "$row"
  while (Object.hasOwn(digests ?? {}, name) || (isFields(value) && Object.hasOwn(value, name))) name = `$${name}`
  return { ...digests, [name]: `${absent}.${digestOfKey(key)}.${digestOfValue(value)}` }
}

/** Sets `isEdited` if the row has a digest, and leaves only the digests of fields in `digests`. */
export const withEditState = (row: FileRow): FileRow => {
  const { digests, key, value, version } = row
  if (version === undefined || !isFields(digests)) return row
  const name = Object.keys(digests).find((one) => rowDigest.test(String(digests[one])))
  if (name === undefined) return row
  const { [name]: digest, ...ofFields } = digests
  const [, ofKey, ofValue] = rowDigest.exec(String(digest)) ?? []
  // If the file has no key columns, the key is part of the value, and the value's digest covers it.
  const isEdited = ofValue !== digestOfValue(value) || (key !== undefined && ofKey !== digestOfKey(key))
  return { ...row, isEdited, digests: Object.keys(ofFields).length === 0 ? undefined : ofFields }
}
