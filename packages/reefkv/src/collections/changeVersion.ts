/** Changes the form in which the rows of a collection are written, for migrations that have a way back. */
import type { ByteStore } from "@reefkv/client/facade"
import { decodeValue, isLiteralInShape, join, type Row, rowsOf, shown, unpackKey } from "@reefkv/format"
import { mapKey } from "@reefkv/wire"
import { CollectionError, errorIn } from "../common/errors.ts"
import { checkOptions } from "../common/options.ts"
import { olderForm } from "../schemas/olderForm.ts"
import { type Migrations, migrated, oldestVersionOf } from "../schemas/upgraded.ts"
import { encoded } from "../schemas/validated.ts"
import { fillIndexes } from "./fillIndexes.ts"
import { type AnyCollection, checkFit, missingIn, type Need, needsOf, withAdded } from "./fitShape.ts"
import { forEachRow } from "./forEachRow.ts"
import type { Indexer } from "./Indexer.ts"
import { entriesOf } from "./indexEntries.ts"
import { readValue } from "./readValue.ts"
import { outlastLease, type ShapeWork } from "./ShapeWork.ts"
import { isDroppedIn, readShape, type StoredShape, updateShape, writtenVersionOf } from "./storedShape.ts"
import { findRow, takenError, writeRow } from "./writeRow.ts"

export interface DowngradeOptions {
  /** How many migrations the older program has. */
  readonly migrations: number
}

/** The version to go back to. Throws if the migrations do not lead there. */
export const downgradeTargetOf = (name: string, migrations: Migrations, options: DowngradeOptions): number => {
  checkOptions(`${name}: downgrade`, options, ["migrations"])
  const { migrations: target } = options
  if (!Number.isInteger(target) || target < 0 || target > migrations.length) {
    throw errorIn(name, `downgrade: migrations is a number from 0 to ${migrations.length}, this is ${shown(target)}`)
  }
  const oldest = oldestVersionOf(migrations)
  if (target < oldest) throw errorIn(name, `downgrade: migration ${oldest} has no way back; write it as { up, down }`)
  return target
}

/** Rows stay as they are, unless an index needs their new form. */
export const upgrade = async (work: ShapeWork, indexer: Indexer, definition: AnyCollection): Promise<void> => {
  const { shapes, store } = work
  const { migrations, name: collection } = definition
  const needs = await needsOf(definition)
  await indexer.alone(collection, async (alone) => {
    shapes.forget(collection)
    const before = await shapes.declare(definition)
    if (writtenVersionOf(before) === migrations.length) return
    const waiting = needs.filter((need) => need.migrations > writtenVersionOf(before) && !isDroppedIn(before, need))
    await tryNewForm(alone, definition, before, waiting)
    // The unique indexes of the new form are added first, so that they hold for each row that is written in it. From here on no search
    // uses the index of a renamed field, which will lose its rows.
    await updateShape(store, collection, (shape) => ({
      ...withAdded(
        shape,
        definition,
        missingIn(
          shape,
          waiting.filter(({ unique }) => unique)
        )
      ),
      upgradingFrom: Math.min(writtenVersionOf(shape), shape.upgradingFrom ?? migrations.length)
    }))
    await outlastLease(alone)
    // An index that the old form does not fit is added again below.
    await fillIndexes(alone, collection)
    await updateShape(store, collection, (shape) => {
      checkFit(shape, definition)
      return { migrations: migrations.length, downgradingTo: undefined }
    })
    shapes.forget(collection)
    await outlastLease(alone)
  })
  await indexer.complete(definition)
  await endUpgrade(store, collection)
}

const endUpgrade = (store: ByteStore, collection: string): Promise<boolean> =>
  updateShape(store, collection, ({ upgradingFrom }) =>
    upgradingFrom === undefined ? undefined : { upgradingFrom: undefined }
  )

/** The most values of unique indexes that a trial remembers. Duplicates of others are found when the indexes are filled. */
const triedValuesMax = 250_000

/** Refuses a row that fails in `up` or does not fit an index of the new form, while the older program is still let in. */
const tryNewForm = async (
  { signal, store }: ShapeWork,
  definition: AnyCollection,
  shape: StoredShape,
  needs: ReadonlyArray<Need>
): Promise<void> => {
  const { keyTypes, name: collection } = definition
  const { literal = [] } = withAdded(shape, definition, missingIn(shape, needs))
  const holders = new Map<string, Uint8Array>()
  await forEachRow(store, collection, signal, async (txn, packed, row) => {
    const value = await readValue(definition, row, join(rowsOf(collection), packed))
    for (const { field, unique: isUnique } of needs) {
      const index = { field, isUnique, isLiteral: isLiteralInShape({ literal }, field) }
      const entries = entriesOf(collection, index, value, packed, unpackKey(packed, keyTypes))
      for (const id of isUnique ? entries.map(mapKey) : []) {
        const holder = holders.get(id)
        if (holder === undefined && holders.size < triedValuesMax) holders.set(id, packed)
        if (holder === undefined || Buffer.compare(holder, packed) === 0) continue
        // The other row was read earlier, and may have given up the value since.
        const other = await findRow(txn, collection, holder)
        const now = other?.isExpired === false && (await readValue(definition, other, join(rowsOf(collection), holder)))
        if (entriesOf(collection, index, now, holder).map(mapKey).includes(id)) {
          throw takenError({ collection, keyTypes }, field, packed, holder)
        }
        holders.set(id, packed)
      }
    }
  })
}

/** First all writers change to the old form, then the stored rows do, and only then are older programs let in. */
export const downgrade = async (indexer: Indexer, definition: AnyCollection, target: number): Promise<void> => {
  const { keyTypes, limits, migrations, name: collection } = definition
  const rows = rowsOf(collection)
  const rewritten = async (packed: Uint8Array, row: Row): Promise<Row> => {
    const details = { collection, key: unpackKey(packed, keyTypes) }
    // Older rows get the version too, so that each index has the values which the older program reads.
    const value =
      row.version < target
        ? migrated(migrations, decodeValue(row.encoded), row.version, target, () => details)
        : await olderForm(definition, await readValue(definition, row, join(rows, packed)), target, details)
    return { ...row, encoded: encoded(value, details, limits), version: target }
  }
  await indexer.alone(collection, async (work) => {
    const { shapes, signal, store } = work
    const before = await readShape(store.snapshot(), collection)
    if (before === undefined) return
    checkFit(before, definition)
    // An upgrade that was interrupted at its beginning has left only its mark.
    if (before.upgradingFrom === before.migrations) await endUpgrade(store, collection)
    if (before.migrations <= target) return
    // A trial, so that a row which the old form cannot hold is refused before anything has changed.
    await forEachRow(store, collection, signal, async (_, packed, row) => {
      if (row.version !== target) await rewritten(packed, row)
    })
    await updateShape(store, collection, (shape) => {
      checkFit(shape, definition)
      const fresh = shape.fresh.map((one) => ({ ...one, migrations: Math.min(one.migrations, target) }))
      return { downgradingTo: target, fresh }
    })
    await outlastLease(work)
    await forEachRow(store, collection, signal, async (txn, packed, row) => {
      if (row.version === target) return
      const shape = await shapes.current(collection)
      if (shape.version !== target) throw overtaken(collection)
      txn.limitCommit(shape.limit)
      await writeRow(txn, shape.target, packed, row, await rewritten(packed, row))
    })
    // A released program with the same migrations does not know of the downgrade, and goes on writing the new form.
    await forEachRow(store, collection, signal, async (_, __, row) => {
      if (row.version > target) throw overtaken(collection)
    })
    await updateShape(store, collection, ({ downgradingTo }) => {
      if (downgradingTo !== target) throw overtaken(collection)
      return { migrations: target, downgradingTo: undefined, upgradingFrom: undefined }
    })
    await outlastLease(work)
  })
}

const overtaken = (collection: string): CollectionError => {
  const problem =
    "a program whose migrations have no down has written during the downgrade. Stop it, and call downgrade again"
  return new CollectionError("other-shape", problem, { collection })
}
