/**
 * Makes the added indexes of a collection whole, one after the other; shapes.ts has the states. Several processes can do this at
 * the same time without harm: a step is stored only if the shape is still the one for which the process has waited.
 *
 * A page of entries is a transaction. If a row of the page leaves the index meanwhile, its writer changes the same entry, so one of
 * the two transactions has a conflict and runs again. Pages become smaller with each conflict, so rows that change all the time
 * do not stop the work.
 */
import type { ByteStore } from "@reefkv/client/facade"
import type { Lifetime } from "../common/Background.ts"
import { CollectionError, KvError, tooLong } from "../common/errors.ts"
import { unpackKey } from "../format/key.ts"
import { decodeRow, keyBytesMax, type Range, restOf, rowsOf, tuplesWith } from "../format/layout.ts"
import { hasExpired } from "../format/rows.ts"
import { later, msOf } from "../format/timestamps.ts"
import { entryOf } from "./indexEntries.ts"
import { type AddedIndex, changeShape, readShape, type StoredShape, targetOf } from "./shapes.ts"
import { claimEntry } from "./writeRow.ts"

/** The most rows in one transaction. */
const pageRowsMax = 128

/**
 * Rejects with CollectionError if the rows do not fit an index, for example because two of them have the same value in a unique
 * field. Writes then do not add to this index any more, so they are not refused because of it. The others are filled first.
 */
export const fillIndexes = async (
  store: ByteStore,
  collection: string,
  leaseMs: number,
  lifetime: Lifetime
): Promise<void> => {
  const { signal } = lifetime
  const failed = new Map<string, CollectionError>()
  for (;;) {
    const snapshot = store.snapshot()
    const shape = await readShape(snapshot, collection)
    const added = shape?.adding.find(({ field }) => !failed.has(field))
    if (shape === undefined || added === undefined) break
    await waitUntil(store, later(await snapshot.timestamp(), leaseMs), lifetime)
    signal.throwIfAborted()
    // From here on no transaction commits that relies on an earlier shape.
    const others = shape.adding.filter((one) => one !== added)
    if (added.state === "deletes") {
      await changeShape(store, collection, shape, { adding: [{ ...added, state: "writes" }, ...others] })
      continue
    }
    try {
      await fill(store, collection, shape, added, signal)
    } catch (error) {
      if (!(error instanceof CollectionError)) throw error
      failed.set(added.field, error)
      await changeShape(store, collection, shape, { adding: [...others, { ...added, state: "deletes" }] })
      continue
    }
    const list = added.unique ? "unique" : "index"
    await changeShape(store, collection, shape, { adding: others, [list]: [...shape[list], added.field] })
  }
  for (const error of failed.values()) throw error
}

const waitUntil = async (store: ByteStore, timestamp: bigint, { clock, signal }: Lifetime): Promise<void> => {
  while (!signal.aborted) {
    const now = await store.snapshot().timestamp()
    if (now > timestamp) return
    await clock.pause(msOf(timestamp) - msOf(now) + 1, signal)
  }
}

const fill = async (
  store: ByteStore,
  collection: string,
  shape: StoredShape,
  { field, unique: isUnique }: AddedIndex,
  signal: AbortSignal
): Promise<void> => {
  const target = targetOf(collection, shape)
  const rows = rowsOf(collection)
  let pageRows = pageRowsMax
  const fillPage = (range: Range) =>
    store.transaction(
      async (txn) => {
        const page = await txn.scan({ ...range, limit: pageRows }).toArray()
        for (const [key, bytes] of page) {
          const row = decodeRow(bytes)
          if (await hasExpired(row, txn)) continue
          const packed = key.subarray(rows.length)
          const parts = unpackKey(packed, shape.key)
          const entry = entryOf(collection, { field, isUnique }, row.value, packed, parts)
          if (entry === undefined) continue
          if (entry.length > keyBytesMax) {
            const problem = `${field} has an index: ${tooLong("its entry", entry.length, keyBytesMax)}`
            throw new CollectionError("invalid-value", problem, { collection, key: parts, field })
          }
          if (isUnique) await claimEntry(txn, target, entry, packed, field)
          txn.put(entry, packed)
        }
        const last = page.length < pageRows ? undefined : page.at(-1)
        return last === undefined ? undefined : restOf(range, last[0])
      },
      // A single row is tried again until the time is over.
      pageRows === 1 ? {} : { attempts: 1 }
    )
  let rest: Range | undefined = tuplesWith(rows)
  while (rest !== undefined) {
    signal.throwIfAborted()
    try {
      rest = await fillPage(rest)
      pageRows = Math.min(pageRowsMax, pageRows * 2)
    } catch (error) {
      if (!(error instanceof KvError) || error.reason !== "conflict") throw error
      pageRows = Math.max(1, Math.floor(pageRows / 4))
    }
  }
}
