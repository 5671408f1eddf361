/**
 * Implements `db.deleteExpired`. Besides expired rows it deletes the expiry entries of rows that are gone. A `put`
 * that does not read the previous row leaves such an entry behind, and the background cleanup finds it only when it is
 * due.
 */
import { checkOptions, type Entry, type Store } from "@reefkv/client"
import { afterPart } from "../calls/rowsChanged.ts"
import type { AnyCollection } from "../collections/definitions/Collection.ts"
import { rangeOf } from "../collections/keys/rowKeys.ts"
import { checkPrefixSet } from "../collections/keys/unsetOptions.ts"
import { findRow } from "../collections/rows/RowStore.ts"
import { writeRow } from "../collections/rows/writeRow.ts"
import type { Shapes } from "../collections/shapes/shapes.ts"
import { errorIn } from "../errors/errors.ts"
import { type KeyPart, unpackKey } from "../format/key.ts"
import { collectionIn, expiriesBetween, rowKeyOf } from "../format/layout.ts"
import { pageBytesMax } from "../store/PageSize.ts"

/** The most expiry entries that one transaction checks. */
const entriesAtOnce = 64

export const deleteExpiredRows = async (
  store: Store,
  shapes: Shapes,
  definition: AnyCollection,
  options: { readonly prefix?: ReadonlyArray<KeyPart> } = {}
): Promise<number> => {
  if (definition?.keyTypes === undefined) throw errorIn("deleteExpired", "needs a definition from collection()")
  const { name } = definition
  checkOptions(name, options, ["prefix"])
  checkPrefixSet(name, options)
  const { end, start } = rangeOf(definition, options)
  const isSelected = ([entry, packed]: Entry): boolean => {
    const row = rowKeyOf(name, packed)
    return (
      Buffer.compare(row, start) >= 0 && Buffer.compare(row, end) < 0 && collectionIn(unpackKey(entry, [])) === name
    )
  }
  const pending: Array<Entry> = []
  let count = 0
  /** Handles as many pending entries as fit into one transaction. */
  const deleteSome = async (): Promise<void> => {
    const { deleted, handled } = await store.transaction(async (txn) => {
      const shape = await shapes.find(name)
      if (shape !== undefined) txn.limitCommit(shape.limit)
      let [bytes, deleted, handled] = [0, 0, 0]
      for (const [entry, packed] of pending) {
        if (bytes >= pageBytesMax) break
        handled += 1
        const row = await findRow(txn, name, packed)
        bytes += row?.encoded.length ?? 0
        if (row?.isExpired === false) continue
        txn.delete(entry)
        if (shape === undefined || row === undefined) continue
        await writeRow(txn, shape.target, { packed, previous: row, next: undefined })
        deleted += 1
      }
      return { deleted, handled }
    })
    count += deleted
    pending.splice(0, handled)
  }
  try {
    // Take the timestamp in a transaction, which first brings a standby up to date.
    const timestamp = await store.transaction((txn) => txn.timestamp())
    for await (const entry of store.snapshot({ timestamp }).scan(expiriesBetween(0, Number.POSITIVE_INFINITY))) {
      if (isSelected(entry) && pending.push(entry) === entriesAtOnce) await deleteSome()
    }
    while (pending.length > 0) await deleteSome()
    return count
  } catch (error) {
    throw count === 0 ? error : afterPart(error, count, `${count} expired rows were deleted before that`)
  }
}
