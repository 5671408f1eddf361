/** The parents that a stored row names. */
import {
  decodeRow,
  decodeValue,
  type KeyPart,
  keyBytesMax,
  packKey,
  problemOf,
  type Row,
  rowKeyOf,
  sharedRowsOf,
  unpackKey
} from "@reefkv/format/internal"
import type { StoredReference } from "../definitions/references.ts"
import { valuesOf } from "../shapes/indexDefaults.ts"

export interface ParentLink {
  readonly reference: StoredReference
  /** The child's key. */
  readonly packed: Uint8Array
  /** The values of the reference's fields. */
  readonly parts: ReadonlyArray<unknown>
  /** The parent's stored key. If no row can have these parts, it is a key that never has a value. */
  readonly key: Uint8Array
}

/** Whether the row exists and has no TTL. */
export const canBeParent = (bytes: Uint8Array | undefined): boolean =>
  bytes !== undefined && decodeRow(bytes).expiresMs === Number.POSITIVE_INFINITY

/** As in SQL, a null or absent field names no parent. A caller that has decoded the row passes its value. */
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

/** A path through an array has a value for each element. */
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
