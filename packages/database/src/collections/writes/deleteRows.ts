/** `delete`, `deleteMany` and `clear`. */
import { checkOptions, type StoreTransaction } from "@reefkv/client"
import { partOfBytes } from "@reefkv/wire"
import { afterDeletes } from "../../calls/rowsChanged.ts"
import { errorIn } from "../../errors/errors.ts"
import type { Key, KeyPart } from "../../format/key.ts"
import { type Range, rowsOf } from "../../format/layout.ts"
import { PageSize } from "../../store/PageSize.ts"
import { hasExpired, viewPage } from "../../store/storedRows.ts"
import { packedKeyAt } from "../keys/badInput.ts"
import { claimOf, type KeyBounds, packedKey, rangeOf } from "../keys/rowKeys.ts"
import { refuseUnset, unsetOptionIn } from "../keys/unsetOptions.ts"
import { type PackedRow, PackedRows } from "../rows/PackedRows.ts"
import { findRow, type RowStore } from "../rows/RowStore.ts"
import { manyRowsMax, writeMany } from "../rows/writeMany.ts"
import { writeRow } from "../rows/writeRow.ts"
import type { Target } from "../shapes/Target.ts"
import { collectRows } from "./collectRows.ts"
import type { TableWriter } from "./TableWriter.ts"

/** The most rows that one step of `clear` deletes. */
const clearedRowsMax = 512

export const deleteOne = (writer: TableWriter, key: Key): Promise<boolean> => {
  const packed = packedKey(writer.rows, writer.definition, key)
  return writer.write(packed, (txn, { target }) => deleteRow(txn, target, packed))
}

export const deleteMany = (writer: TableWriter, keys: Iterable<Key | KeyPart>): Promise<number> => {
  const { definition, isDirect, rows } = writer
  const all = collectRows(definition.name, "deleteMany", keys, "keys")
  const writes = new PackedRows(all.length)
  for (const [index, key] of all.entries()) writes.set(index, packedKeyAt(rows, definition, key, index))
  const claim = () => writes.keys()
  return writer.write(claim, (txn, { target }) => deleteAll(txn, target, writes, isDirect))
}

/** Deletes a range page by page. Outside a transaction of the program, each page is committed by itself. */
export const clearRows = (writer: TableWriter, bounds: KeyBounds = {}): Promise<number> => {
  const { definition, isDirect, rows } = writer
  checkOptions(definition.name, bounds, ["from", "prefix", "to"])
  refuseUnset(definition.name, "clear", unsetOptionIn(bounds))
  const all = rangeOf(definition, bounds)
  return writer.inSteps({ ...claimOf(rows, all), onlyDeletes: true }, async (step) => {
    const size = new PageSize(clearedRowsMax)
    let count = 0
    for (let rest: Range | undefined = all; rest !== undefined;) {
      const range: Range = rest
      const cleared = await step((txn, { target }) =>
        target.links?.children.length
          ? clearParents(txn, target, range, size, isDirect)
          : clearPage(txn, target, range, size)
      ).catch((error: unknown) => {
        // Report the deleted rows only outside a transaction. In a transaction of the program, the earlier steps are
        // not committed yet.
        throw isDirect ? afterDeletes(error, count) : error
      })
      count += cleared.count
      rest = cleared.rest
    }
    return count
  })
}

const deleteRow = async (txn: RowStore, target: Target, packed: Uint8Array): Promise<boolean> => {
  const previous = await findRow(txn, target.collection, packed)
  if (previous === undefined) return false
  await writeRow(txn, target, { packed, previous, next: undefined })
  return !previous.isExpired
}

/** Returns how many of the rows existed. */
const deleteAll = async (
  txn: StoreTransaction,
  target: Target,
  keys: PackedRows,
  isDirect: boolean
): Promise<number> => {
  let count = 0
  await writeMany(txn, target, keys, { isDirect, readsRows: true }, async (store, { packed }) => {
    if (await deleteRow(store, target, packed)) count += 1
  })
  return count
}

const clearPage = async (txn: StoreTransaction, target: Target, range: Range, size: PageSize) => {
  const keyStart = rowsOf(target.collection).length
  const { rest, rows } = await viewPage(txn, range, size)
  let count = 0
  for (const [key, row] of rows) {
    if (!(await hasExpired(key, row, txn))) count += 1
    await writeRow(txn, target, { packed: partOfBytes(key, keyStart), previous: row, next: undefined })
  }
  return { count, rest }
}

/**
 * Clears rows that other rows can refer to. The whole range is deleted in one transaction, because the deletion of a
 * later row can be refused, or a later row can be the child of an earlier row.
 */
const clearParents = async (txn: StoreTransaction, target: Target, range: Range, size: PageSize, isDirect: boolean) => {
  const keyStart = rowsOf(target.collection).length
  const keys: Array<PackedRow> = []
  let rest: Range | undefined = range
  do {
    const page = await viewPage(txn, rest, size)
    for (const [key] of page.rows)
      keys.push({ packed: new Uint8Array(key.subarray(keyStart)), encoded: new Uint8Array() })
    rest = page.rest
    txn.allowTimeFor(page.rows.length, 0)
    if (keys.length <= manyRowsMax) continue
    const cause = `rows of ${target.links?.children.join(" and ")} can refer to them`
    throw errorIn(target.collection, `clear deletes at most ${manyRowsMax} rows, because ${cause}; use list().delete()`)
  } while (rest !== undefined)
  return { count: await deleteAll(txn, target, PackedRows.from(keys), isDirect), rest }
}
