/** Computes what the first write of a definition must add to the collection's stored shape. */
import { oldestVersionOf } from "../../schemas/migrations/upgraded.ts"
import type { AnyCollection } from "../definitions/Collection.ts"
import { checkAddedIndexes, literalFieldsIn } from "../definitions/indexOptions.ts"
import { isQueueRows } from "../definitions/queueRows.ts"
import { isSameReference, referenceAt } from "../definitions/references.ts"
import { checkFit, type Demands, defaultsAt, dueIn, type Need, needAt } from "./fitShape.ts"
import { defaultedWith, firstDefaulted } from "./indexDefaults.ts"
import { searchedFieldsOf, statedFieldsOf, withFirstTypes } from "./indexTypes.ts"
import { stepsOf } from "./recordedSteps.ts"
import {
  type AddedIndex,
  type IndexKind,
  indexIn,
  type ShapeChange,
  type StoredShape,
  writtenVersionOf
} from "./storedShape.ts"
import { twinOf } from "./twinIndex.ts"
import { refuseChangedUnique, refuseConverting, renamedIn, reusesName } from "./uniqueFields.ts"

/**
 * Returns the shape of a new collection. It has the oldest version that the definition can write, so that a rollback to
 * an older program stays possible.
 */
export const firstShapeOf = (definition: AnyCollection, demands: Demands): StoredShape => {
  const uniqueAt = (version: number) =>
    demands.needs
      .filter((need) => need.unique && need.migrations > version)
      .map((need) =>
        need.hasDefault || reusesName(definition, need, version) ? undefined : needAt(definition, need, version)
      )
  // Begin after the renames of references, because the definition declares no index for their old names.
  const referenced = definition.references?.map(({ stored }) => stored.migrations) ?? []
  let migrations = Math.max(oldestVersionOf(definition.migrations), ...referenced)
  while (uniqueAt(migrations).includes(undefined)) migrations += 1
  const defaulted = defaultsAt(migrations, demands).map((own) => firstDefaulted(own, migrations))
  const renamed = uniqueAt(migrations).filter((need) => need !== undefined)
  const own = demands.needs.filter((need) => need.migrations <= migrations)
  const due = [...own, ...renamed]
  const shape: StoredShape = {
    version: 1,
    key: definition.keyTypes,
    unique: due.filter(({ unique }) => unique).map(({ field }) => field),
    index: due.filter(({ unique }) => !unique).map(({ field }) => field),
    adding: [],
    literal: literalsFor(definition, own),
    migrations,
    steps: stepsOf(definition, migrations),
    fresh: due
      .filter((need) => need.migrations > 0 || need.hasDefault)
      .map(({ defaults: _, unique: __, ...fresh }) => fresh),
    ...(defaulted.length > 0 ? { defaulted } : {}),
    listsGaps: true,
    ...(isQueueRows(definition) && { isRepaired: true }),
    changes: 0
  }
  return { ...shape, types: withFirstTypes(shape, searchedFieldsOf(shape, definition, demands.needs)) }
}

/**
 * Returns the changes that the shape needs before the definition can write, or undefined if it needs none. Nothing is
 * ever removed, because another version of the program may need it. `isChecked` means that a dry run has shown that the
 * migrations change no unique value.
 */
export const additionsTo = (
  stored: StoredShape,
  definition: AnyCollection,
  demands: Demands,
  isChecked = false
): ShapeChange | undefined => {
  checkFit(stored, definition)
  const oldest = oldestVersionOf(definition.migrations)
  const isBehind = writtenVersionOf(stored) < oldest
  const { downgradingTo: _, ...settled } = stored
  const shape = isBehind ? { ...settled, migrations: Math.max(stored.migrations, oldest) } : stored
  if (isBehind && !isChecked) refuseChangedUnique(stored, definition, oldest)
  renamedIn(shape, definition, demands.needs)
  const missing = missingIn(shape, dueIn(shape, demands.needs))
  const defaulted = defaultedWith(shape, defaultsAt(writtenVersionOf(shape), demands))
  if (!isBehind && missing.length === 0 && defaulted === undefined) return undefined
  return {
    references: migratedReferences(shape, definition, writtenVersionOf(shape)),
    fresh: withDueRewrites(shape, demands.needs),
    migrations: shape.migrations,
    steps: isBehind ? stepsOf(definition, shape.migrations) : shape.steps,
    downgradingTo: shape.downgradingTo,
    defaulted: defaulted ?? shape.defaulted,
    ...withAdded(shape, definition, missing)
  }
}

/** Throws if the definition cannot fill its indexes before a conversion. */
export const refuseUnconverted = (shape: StoredShape, definition: AnyCollection, demands: Demands): void => {
  refuseConverting(shape, definition)
  additionsTo(shape, definition, demands)
}

/**
 * Returns the stored references with the versions in which the definition changes their fields. They must be stored
 * together with a new version. Otherwise the deletion of a parent would trust the old values in the index until
 * `declareReferences`, which a crash can prevent.
 */
export const migratedReferences = (
  shape: StoredShape,
  definition: AnyCollection,
  version: number
): StoredShape["references"] =>
  shape.references?.map((one) => {
    const own = definition.references
      ?.map(({ stored }) => referenceAt(definition.migrations, stored, version))
      .find((stored) => !one.isInKey && isSameReference(stored, one))
    return { ...one, migrations: Math.max(one.migrations, own?.migrations ?? 0) }
  })

/** Marks the stored indexes whose fields a migration may have changed. The end of the rewrite replaces the mark. */
export const withDueRewrites = (shape: StoredShape, needs: ReadonlyArray<Need>): StoredShape["fresh"] => {
  const marked = dueIn(shape, needs).flatMap(({ field, migrations: due }) => {
    const known = shape.fresh.find((one) => one.field === field) ?? { field, migrations: 0, hasDefault: false }
    return known.migrations < due && indexIn(shape, field) !== undefined ? { ...known, due } : []
  })
  return [...new Map([...shape.fresh, ...marked].map((one) => [one.field, one])).values()]
}

export const withAdded = (
  shape: StoredShape,
  definition: AnyCollection,
  added: ReadonlyArray<AddedIndex>
): ShapeChange => ({
  adding: [...shape.adding, ...added],
  literal: [...(shape.literal ?? []), ...literalsFor(definition, added)],
  types: withFirstTypes(
    shape,
    added.flatMap(({ field }) => statedFieldsOf(definition, field))
  )
})

/**
 * Validates the added indexes, and returns their fields that are literal property names although they look like paths.
 * Throws KvError if an index names a field that no row can have.
 */
const literalsFor = (definition: AnyCollection, added: ReadonlyArray<IndexKind>): ReadonlyArray<string> => {
  const names = added.map(({ field }) => field)
  checkAddedIndexes(definition, names)
  return literalFieldsIn(definition.schema, names)
}

export const missingIn = (shape: StoredShape, wanted: ReadonlyArray<IndexKind>): ReadonlyArray<AddedIndex> =>
  wanted.flatMap(({ field: name, unique }) => {
    const field = unique && indexIn(shape, name)?.unique === false ? twinOf(name) : name
    return indexIn(shape, field) === undefined ? [{ field, unique, state: "deletes" as const }] : []
  })
