/**
 * Index entries are made of rows as they are stored, so that programs with different definitions agree on them. A read can give an
 * indexed field another value, by a migration or a default. Such rows are stored anew here; until then searches read all rows.
 */
import type { ByteStore } from "@reefkv/client/facade"
import { decodeValue, join, rowsOf, unpackKey } from "@reefkv/format"
import type { Lifetime } from "../common/Background.ts"
import { encoded } from "../schemas/validated.ts"
import { outlastLease } from "./fillIndexes.ts"
import { forEachRow } from "./forEachRow.ts"
import { areSameEntries, entriesOf } from "./indexEntries.ts"
import { readValue } from "./readValue.ts"
import { type AnyCollection, changeShape, isFreshIn, needsOf, readShape, type Shapes } from "./shapes.ts"
import { writeRow } from "./writeRow.ts"

/** Rejects with CollectionError if a migration fails, or its result does not fit an index. */
export const refreshIndexes = async (
  store: ByteStore,
  shapes: Shapes,
  definition: AnyCollection,
  leaseMs: number,
  lifetime: Lifetime
): Promise<void> => {
  const { keyTypes, migrations, name: collection } = definition
  const needs = await needsOf(definition)
  const rows = rowsOf(collection)
  for (;;) {
    const snapshot = store.snapshot()
    const shape = await readShape(snapshot, collection)
    const stale = needs.filter((need) => !isFreshIn(shape, need))
    if (shape === undefined || stale.length === 0) return
    // Afterwards no program with fewer migrations commits a row.
    await outlastLease(store, snapshot, leaseMs, lifetime)
    await forEachRow(store, collection, lifetime.signal, async (txn, packed, row) => {
      const { limit, target } = await shapes.current(collection, migrations.length)
      const stored = decodeValue(row.encoded)
      const value = await readValue(definition, row, join(rows, packed))
      const isSame = target.indexes.every((index) =>
        areSameEntries(entriesOf(collection, index, stored, packed), entriesOf(collection, index, value, packed))
      )
      if (isSame) return
      txn.limitCommit(limit)
      const next = encoded(value, { collection, key: unpackKey(packed, keyTypes) })
      await writeRow(txn, target, packed, row, { ...row, encoded: next, version: migrations.length })
    })
    const others = shape.fresh.filter(({ field }) => !stale.some((need) => need.field === field))
    await changeShape(store, collection, shape, { fresh: [...others, ...stale] })
  }
}
