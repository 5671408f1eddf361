/** Finds out which rows own entries of a unique index. */

import { CollectionError } from "../../errors/errors.ts"
import { optionsOfIndex, plainNameOf } from "../../format/indexPaths.ts"
import { unpackKey } from "../../format/key.ts"
import { describeKey } from "../../format/shown.ts"
import { type Entries, fieldsOf } from "../definitions/indexEntries.ts"
import type { Target } from "../shapes/Target.ts"
import { type RowStore, storedValue } from "./RowStore.ts"

export const takenError = (
  { collection, keyTypes }: Pick<Target, "collection" | "keyTypes">,
  field: string,
  packed: Uint8Array,
  holder: Uint8Array
): CollectionError => {
  const fields = fieldsOf(field)
  const { foldedAt, ignoreCase } = optionsOfIndex(field)
  const ignored = foldedAt === undefined ? "case" : `the case of ${foldedAt.map((at) => fields[at]).join(" and ")}`
  const same = fields.join(" and ") + (ignoreCase ? `, ignoring ${ignored}` : "")
  const problem = `the row ${describeKey(unpackKey(holder, keyTypes))} has the same ${same}`
  return new CollectionError("taken", problem, {
    collection,
    key: unpackKey(packed, keyTypes),
    field: plainNameOf(field)
  })
}

/**
 * Returns the entries that no other row owns. An entry that another row owns is rewritten unchanged, to force a
 * conflict with the backfill. Otherwise the other row could release the entry, and the backfill could assign the entry
 * to this row based on this row's old value.
 */
export const withoutThoseOfOthers = async (txn: RowStore, entries: Entries, packed: Uint8Array) => {
  const holders = await otherHolders(txn, entries, packed)
  for (const [i, entry] of entries.entries()) {
    const holder = holders[i]
    if (holder !== undefined) txn.put(entry, holder)
  }
  return entries.filter((_, i) => holders[i] === undefined)
}

/**
 * Returns, for each entry, the key of the row that owns it. The result is undefined for an entry that is absent or
 * belongs to the row `packed`.
 */
export const otherHolders = async (txn: RowStore, entries: Entries, packed: Uint8Array) => {
  const reading = entries.map((entry) => storedValue(txn, entry))
  const isRead = (all: typeof reading): all is Array<Uint8Array | undefined> =>
    !all.some((one) => one instanceof Promise)
  const holders = isRead(reading) ? reading : await Promise.all(reading)
  return holders.map((holder) => (holder === undefined || Buffer.compare(holder, packed) === 0 ? undefined : holder))
}
