/**
 * Makes the added indexes of a collection whole, one after the other; shapes.ts has the states. Several processes can do this at
 * the same time without harm: a step is stored only if the shape is still the one for which the process has waited.
 *
 * If a row leaves the index while its entry is being added, its writer changes the same entry, so one of the two transactions has a
 * conflict and runs again.
 */
import type { ByteStore, KvSnapshot } from "@reefkv/client/facade"
import { decodeValue, isLiteralInShape, later, msOf, unpackKey } from "@reefkv/format"
import type { Lifetime } from "../common/Background.ts"
import { CollectionError } from "../common/errors.ts"
import { forEachRow } from "./forEachRow.ts"
import { entriesOf } from "./indexEntries.ts"
import { type AddedIndex, changeShape, readShape, type StoredShape, targetOf } from "./shapes.ts"
import { claimEntries } from "./writeRow.ts"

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
    await outlastLease(store, snapshot, leaseMs, lifetime)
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

/** Ends when no transaction can commit any more that relies on an earlier shape than that of the snapshot. */
export const outlastLease = async (
  store: ByteStore,
  snapshot: KvSnapshot,
  leaseMs: number,
  { clock, signal }: Lifetime
): Promise<void> => {
  const end = later(await snapshot.timestamp(), leaseMs)
  for (;;) {
    signal.throwIfAborted()
    const now = await store.snapshot().timestamp()
    if (now > end) return
    await clock.pause(msOf(end) - msOf(now) + 1, signal)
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
  const index = { field, isUnique, isLiteral: isLiteralInShape(shape, field) }
  await forEachRow(store, collection, signal, async (txn, packed, row) => {
    const parts = unpackKey(packed, shape.key)
    const entries = entriesOf(collection, index, decodeValue(row.encoded), packed, parts)
    if (isUnique) await claimEntries(txn, target, index, entries, packed)
    for (const entry of entries) txn.put(entry, packed)
  })
}
