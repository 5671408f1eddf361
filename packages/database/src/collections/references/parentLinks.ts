/** Extracts the references to parent rows from a stored row. */

import { type KeyPart, packKey, problemOf, unpackKey } from "../../format/key.ts"
import { decodeRow, keyBytesMax, type Row, rowKeyOf, sharedRowsOf } from "../../format/layout.ts"
import { decodeValue } from "../../format/values.ts"
import type { StoredReference } from "../definitions/references.ts"
import { valuesOf } from "../shapes/indexDefaults.ts"

export interface ParentLink {
  readonly reference: StoredReference
  /** The child's key. */
  readonly packed: Uint8Array
  /** The values of the reference's fields. */
  readonly parts: ReadonlyArray<unknown>
  /** The parent's stored key. If `parts` is not a valid key, this is a key that never has a value. */
  readonly key: Uint8Array
}

/** Whether the row exists and has no TTL. */
export const canBeParent = (bytes: Uint8Array | undefined): boolean =>
  bytes !== undefined && decodeRow(bytes).expiresMs === Number.POSITIVE_INFINITY

/**
 * Returns a link for each parent that the row refers to. As in SQL, a null or absent field refers to no parent. A
 * caller that has already decoded the row can pass its value as `decoded`.
 */
export const parentLinksOf = (
  references: ReadonlyArray<StoredReference>,
  keyTypes: ReadonlyArray<string>,
  packed: Uint8Array,
  row: Row,
  decoded?: unknown
): Array<ParentLink> => {
  const links: Array<ParentLink> = []
  let value = decoded
  for (const reference of references) {
    const { fields, isInKey, parent } = reference
    if (!isInKey) value ??= decodeValue(row.encoded)
    const named = isInKey ? [unpackKey(packed, keyTypes).slice(0, fields.length)] : combinationsOf(value, fields)
    for (const parts of named) links.push({ reference, packed, parts, key: storedKeyOf(parent, parts) })
  }
  return links
}

/**
 * Returns all combinations of the fields' values. There can be several, because a path through an array has one value
 * per element.
 */
const combinationsOf = (value: unknown, fields: ReadonlyArray<string>): Array<Array<unknown>> => {
  let all: Array<Array<unknown>> = [[]]
  for (const field of fields) {
    const longer: Array<Array<unknown>> = []
    for (const part of valuesOf(value, field) ?? []) for (const parts of all) longer.push([...parts, part])
    all = longer
  }
  return all
}

const storedKeyOf = (parent: string, parts: ReadonlyArray<unknown>): Uint8Array => {
  const isKey = parts.every((part) => problemOf(part) === undefined)
  const key = isKey ? rowKeyOf(parent, packKey(parts as ReadonlyArray<KeyPart>)) : undefined
  return key !== undefined && key.length <= keyBytesMax ? key : sharedRowsOf(parent)
}
