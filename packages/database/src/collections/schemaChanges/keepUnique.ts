/**
 * Stores new migrations without `down`, if they leave the unique values of all rows as they are. The unique indexes
 * then stay in force, and no row is rewritten. The first write of the definition waits for this.
 *
 * The invariant: the version moves only after a dry run that has seen every row that will ever have an older version.
 * An older program could write a row that the migrations change, such as an address in capitals. So it is locked out one
 * lease before that dry run, as the first write would lock it out anyway. An earlier dry run keeps a migration that
 * changes values from disturbing the older program at all. Each step can be repeated after an interruption.
 */

import { CollectionError } from "../../errors/errors.ts"
import { unpackKey } from "../../format/key.ts"
import { describeKey } from "../../format/shown.ts"
import { decodeValue } from "../../format/values.ts"
import { migrated, oldestVersionOf } from "../../schemas/migrations/upgraded.ts"
import type { AnyCollection } from "../definitions/Collection.ts"
import { areSameEntries, entriesOf, fieldsOf } from "../definitions/indexEntries.ts"
import { unchangedSince } from "../definitions/references.ts"
import { checkFit, type Demands, demandsOf } from "../shapes/fitShape.ts"
import { additionsTo } from "../shapes/shapeAdditions.ts"
import { refuseLostReferences } from "../shapes/storedReferences.ts"
import {
  changeShape,
  readShape,
  type ShapeChange,
  type StoredShape,
  targetOf,
  updateShape,
  writtenVersionOf
} from "../shapes/storedShape.ts"
import { declaredNameOf } from "../shapes/twinIndex.ts"
import { mayCheckIn, refusal, uncheckedIn } from "../shapes/uniqueFields.ts"
import { forEachRow, type Others, type Visit } from "./forEachRow.ts"
import { deletingExpired } from "./reindex.ts"
import { outlastLease, type ShapeWork } from "./ShapeWork.ts"

/**
 * Must be called inside `Indexer.alone`. Throws `Unconverted` if a value changes. Returns early if another program
 * changes the shape meanwhile, so the caller must check the shape again.
 */
export const keepUnique = async (work: ShapeWork, definition: AnyCollection): Promise<void> => {
  const { shapes, store } = work
  const { name: collection } = definition
  const version = oldestVersionOf(definition.migrations)
  const demands = await demandsOf(definition)
  const isDue = (shape: StoredShape | undefined): shape is StoredShape =>
    shape !== undefined && mayCheckIn(shape, version)
  const before = await readShape(store.snapshot(), collection)
  if (!isDue(before)) return
  // Find the other reasons for a refusal while nothing has changed.
  switched(before, definition, demands)
  await dryRun(work, definition, before)

  const written = writtenVersionOf(before)
  await updateShape(store, collection, (shape) => {
    checkFit(shape, definition)
    return isDue(shape)
      ? { migrations: Math.max(shape.migrations, version), downgradingTo: writtenVersionOf(shape) }
      : undefined
  })
  await outlastLease(work)
  try {
    const locked = await readShape(store.snapshot(), collection)
    if (!isDue(locked)) return
    await dryRun(work, definition, locked, { visitExpired: deletingExpired(shapes, collection) })
    await changeShape(store, collection, locked, switched(locked, definition, demands))
  } catch (error) {
    // If the older programs were locked out before, rows in a newer form may exist, so they must stay locked out.
    if (!(error instanceof CollectionError) || before.downgradingTo !== undefined) throw error
    await updateShape(store, collection, ({ downgradingTo }) =>
      downgradingTo === written ? { migrations: written, downgradingTo: undefined } : undefined
    )
    await outlastLease(work)
    throw error
  } finally {
    shapes.forget(collection)
  }
}

/** Returns the change that moves the version, and records that the checked indexes are current. */
const switched = (shape: StoredShape, definition: AnyCollection, demands: Demands): ShapeChange => {
  const version = oldestVersionOf(definition.migrations)
  checkFit(shape, definition)
  refuseLostReferences(shape, definition, version)
  const names = new Set(uncheckedIn(shape, definition, version).map(({ field }) => declaredNameOf(field)))
  // The dry run does not add defaults, so an index with a default is still rewritten.
  const checked = [...names].map((field) => {
    const migrations = unchangedSince(definition.migrations.slice(0, version), fieldsOf(field))
    return { field, migrations, hasDefault: false }
  })
  const fresh = [...shape.fresh.filter(({ field }) => !names.has(field)), ...checked]
  return { fresh, ...additionsTo({ ...shape, fresh }, definition, demands, true) }
}

/** Throws if the migrations fail for a row, or change its entries in a unique index. */
const dryRun = (work: ShapeWork, definition: AnyCollection, shape: StoredShape, others?: Others): Promise<void> => {
  const { keyTypes, migrations, name: collection } = definition
  const version = oldestVersionOf(migrations)
  const unchecked = uncheckedIn(shape, definition, version)
  const indexes = targetOf(collection, shape).indexes.filter((one) =>
    unchecked.some(({ field }) => field === one.field)
  )
  const visit: Visit = async (_, packed, row) => {
    if (row.version >= version) return
    const shownRow = () => collection + describeKey(unpackKey(packed, keyTypes))
    // The row is decoded twice, because a migration may change its argument.
    const stored = decodeValue(row.encoded)
    let value: unknown
    for (const index of indexes) {
      let problem: string | undefined
      try {
        value ??= migrated(migrations, decodeValue(row.encoded), row.version, version, () => ({ collection }))
        const [old, next] = [entriesOf(collection, index, stored, packed), entriesOf(collection, index, value, packed)]
        if (!areSameEntries(old, next))
          problem = `the migrations change its value in ${shownRow()}. If they should not, correct them`
      } catch (error) {
        if (!(error instanceof CollectionError)) throw error
        problem = `its value in ${shownRow()} cannot be checked (${error.message}). Correct the migration or the row`
      }
      if (problem !== undefined) throw refusal(shape, definition, index.field, problem)
    }
  }
  return forEachRow(work.store, collection, work.signal, visit, others)
}
