/** Changes the form in which the rows of a collection are written, for migrations that have a way back. */
import { decodeValue, join, type Row, rowsOf, shown, unpackKey } from "@reefkv/format"
import { CollectionError, errorIn } from "../common/errors.ts"
import { checkOptions } from "../common/options.ts"
import { olderForm } from "../schemas/olderForm.ts"
import { type Migrations, migrated, oldestVersionOf } from "../schemas/upgraded.ts"
import { encoded } from "../schemas/validated.ts"
import { fillIndexes } from "./fillIndexes.ts"
import { type AnyCollection, checkFit, missingIn, needsOf, withAdded } from "./fitShape.ts"
import { forEachRow } from "./forEachRow.ts"
import type { Indexer } from "./Indexer.ts"
import { readValue } from "./readValue.ts"
import { outlastLease, type ShapeWork } from "./ShapeWork.ts"
import { isDroppedIn, readShape, updateShape, writtenVersionOf } from "./storedShape.ts"
import { writeRow } from "./writeRow.ts"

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
    if (writtenVersionOf(await shapes.declare(definition)) === migrations.length) return
    // The unique indexes of the new form are added first, so that they hold for each row that is written in it.
    await updateShape(store, collection, (shape) => {
      const wanted = needs.filter((need) => need.unique && !isDroppedIn(shape, need))
      return withAdded(shape, definition, missingIn(shape, wanted))
    })
    // An index that the old form does not fit is added again below, and reported if the new form does not fit it either.
    await fillIndexes(alone, collection)
    await updateShape(store, collection, (shape) => {
      checkFit(shape, definition)
      const upgradingFrom = Math.min(writtenVersionOf(shape), shape.upgradingFrom ?? migrations.length)
      return { migrations: migrations.length, downgradingTo: undefined, upgradingFrom }
    })
    shapes.forget(collection)
    await outlastLease(alone)
  })
  await indexer.complete(definition)
  await updateShape(store, collection, ({ upgradingFrom }) =>
    upgradingFrom === undefined ? undefined : { upgradingFrom: undefined }
  )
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
