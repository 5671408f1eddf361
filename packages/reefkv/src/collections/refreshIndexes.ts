/**
 * Index entries are made of rows as they are stored, so that programs with different definitions agree on them. A read can give an
 * indexed field another value, by a migration or a default. Such rows are stored anew here; until then searches read all rows.
 */
import { decodeValue, join, rowsOf, unpackKey } from "@reefkv/format"
import { olderForm } from "../schemas/olderForm.ts"
import { encoded } from "../schemas/validated.ts"
import { withAbsent } from "../schemas/withDefaults.ts"
import { type AnyCollection, dueIn, isFreshIn, needsOf } from "./fitShape.ts"
import { forEachRow } from "./forEachRow.ts"
import { areSameEntries, entriesOf } from "./indexEntries.ts"
import { readValue } from "./readValue.ts"
import { outlastLease, type ShapeWork } from "./ShapeWork.ts"
import { changeShape, readShape } from "./storedShape.ts"
import { writeRow } from "./writeRow.ts"

/** Rejects with CollectionError if a migration fails, or its result does not fit an index. */
export const refreshIndexes = async (work: ShapeWork, definition: AnyCollection): Promise<void> => {
  const { shapes, signal, store } = work
  const { keyTypes, migrations, name: collection } = definition
  const needs = await needsOf(definition)
  const rows = rowsOf(collection)
  for (;;) {
    const shape = await readShape(store.snapshot(), collection)
    const stale = shape === undefined ? [] : dueIn(shape, needs).filter((need) => !isFreshIn(shape, need))
    if (shape === undefined || stale.length === 0) return
    // Afterwards no program commits a row of an older version.
    await outlastLease(work)
    await forEachRow(store, collection, signal, async (txn, packed, row) => {
      const { limit, target, version } = await shapes.forWrite(definition)
      const details = { collection, key: unpackKey(packed, keyTypes) }
      const stored = decodeValue(row.encoded)
      let value = await readValue(definition, row, join(rows, packed))
      if (version < migrations.length) {
        value = await olderForm(definition, value, version, details)
        // The row may hold what only the older program uses, so it only gains the defaults.
        if (row.version === version) value = withAbsent(decodeValue(row.encoded), value)
      }
      const isSame = target.indexes.every((index) =>
        areSameEntries(entriesOf(collection, index, stored, packed), entriesOf(collection, index, value, packed))
      )
      if (isSame) return
      txn.limitCommit(limit)
      await writeRow(txn, target, packed, row, { ...row, encoded: encoded(value, details), version })
    })
    // What another version has reached stays, or the two would refresh the rows in turns.
    const reached = stale.map(({ field, hasDefault, migrations: count }) => {
      const before = shape.fresh.find((one) => one.field === field)
      const isNewest = count > (before?.migrations ?? 0)
      return {
        field,
        migrations: Math.max(count, before?.migrations ?? 0),
        hasDefault: hasDefault || (!isNewest && before?.hasDefault === true)
      }
    })
    const others = shape.fresh.filter(({ field }) => !stale.some((need) => need.field === field))
    await changeShape(store, collection, shape, { fresh: [...others, ...reached] })
  }
}
