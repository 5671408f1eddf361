/** Writes a row with everything that belongs to it: its index entries and its expiry. */

import {
  decodeRow,
  decodeValue,
  describeKey,
  encodeRow,
  expiryKey,
  join,
  keyBytesMax,
  type Row,
  rowsOf,
  unpackKey
} from "@reefkv/format"
import { CollectionError, tooLong } from "../common/errors.ts"
import { hasExpired } from "../common/storedRows.ts"
import { checkSize } from "../schemas/validated.ts"
import { entryOf, fieldsOf, type Index } from "./indexEntries.ts"

/** What the write of a row needs of its transaction. */
export interface RowStore {
  get(key: Uint8Array): Promise<Uint8Array | undefined>
  put(key: Uint8Array, value: Uint8Array): void
  delete(key: Uint8Array): void
  timestamp(): Promise<bigint>
}

/** What must be known of a collection to write its rows. */
export interface Target {
  readonly collection: string
  readonly keyTypes: ReadonlyArray<string>
  readonly indexes: ReadonlyArray<Index & { readonly isAddedTo: boolean; readonly isWhole: boolean }>
}

export interface Found extends Row {
  readonly isExpired: boolean
}

export const findRow = async (txn: RowStore, collection: string, packed: Uint8Array): Promise<Found | undefined> => {
  const bytes = await txn.get(join(rowsOf(collection), packed))
  if (bytes === undefined) return undefined
  const row = decodeRow(bytes)
  const { encoded, expiresMs, version } = row
  const isExpired = expiresMs !== Number.POSITIVE_INFINITY && (await hasExpired(row, txn))
  return { encoded, expiresMs, version, isExpired }
}

/**
 * Replaces the row with the key `packed`; undefined stands for no row. `previous` can be left out if the collection has no index.
 * Writes nothing before all checks have passed, because the program may catch the error and go on with its transaction.
 */
export const writeRow = async (
  txn: RowStore,
  target: Target,
  packed: Uint8Array,
  previous: Row | undefined,
  next: Row | undefined
): Promise<void> => {
  const { collection, indexes, keyTypes } = target
  const removed: Array<Uint8Array> = []
  const added: Array<Uint8Array> = []
  const key = () => unpackKey(packed, keyTypes)
  const expiries = next === undefined ? [] : expiryOf(target, packed, next)
  for (const { length } of expiries) {
    if (length <= keyBytesMax) continue
    throw new CollectionError("invalid-key", tooLong("with a ttl the key", length, keyBytesMax), { collection })
  }
  // Entries are made of what is stored, as they will be when the row is changed again.
  const previousValue = indexes.length > 0 && previous && decodeValue(previous.encoded)
  const nextValue = indexes.length > 0 && next && decodeValue(next.encoded)
  for (const index of indexes) {
    const before = previous && entryOf(collection, index, previousValue, packed)
    const after = next && entryOf(collection, index, nextValue, packed, index.isAddedTo ? key() : undefined)
    if (before !== undefined && after !== undefined && Buffer.compare(before, after) === 0) continue
    // Until a unique index is whole, rows from before it can have the same value, and the entry may be that of another one.
    const mayBeShared = index.isUnique && !index.isWhole
    if (before !== undefined && !(mayBeShared && (await otherHolder(txn, before, packed)))) removed.push(before)
    if (after === undefined || !index.isAddedTo) continue
    if (after.length > keyBytesMax) {
      const problem = `${index.field} has an index: ${tooLong("its entry", after.length, keyBytesMax)}`
      throw new CollectionError("invalid-value", problem, { collection, key: key(), field: index.field })
    }
    if (index.isUnique) await claimEntry(txn, target, after, packed, index.field)
    added.push(after)
  }
  const value = next && encodeRow(next)
  if (value !== undefined && value !== next?.encoded) checkSize(value, { collection, key: key() })
  if (previous !== undefined && previous.expiresMs !== next?.expiresMs)
    removed.push(...expiryOf(target, packed, previous))
  for (const entry of removed) txn.delete(entry)
  for (const entry of [...added, ...expiries]) txn.put(entry, packed)
  const row = join(rowsOf(collection), packed)
  if (value === undefined) txn.delete(row)
  else txn.put(row, value)
}

/** Throws if another row has the entry of a unique index. An expired row is deleted and does not count. */
export const claimEntry = async (
  txn: RowStore,
  target: Target,
  entry: Uint8Array,
  packed: Uint8Array,
  field: string
): Promise<void> => {
  const { collection, keyTypes } = target
  const holder = await otherHolder(txn, entry, packed)
  if (holder === undefined) return
  const row = await findRow(txn, collection, holder)
  if (row?.isExpired === true) return writeRow(txn, target, holder, row, undefined)
  const problem = `the row ${describeKey(unpackKey(holder, keyTypes))} has the same ${fieldsOf(field).join(" and ")}`
  throw new CollectionError("taken", problem, { collection, key: unpackKey(packed, keyTypes), field })
}

/** The key of the row that has the entry, unless that is `packed`. */
const otherHolder = async (txn: RowStore, entry: Uint8Array, packed: Uint8Array) => {
  const holder = await txn.get(entry)
  return holder === undefined || Buffer.compare(holder, packed) === 0 ? undefined : holder
}

const expiryOf = ({ collection }: Target, packed: Uint8Array, { expiresMs }: Row): ReadonlyArray<Uint8Array> =>
  expiresMs === Number.POSITIVE_INFINITY ? [] : [expiryKey(expiresMs, collection, packed)]
