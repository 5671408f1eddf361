/**
 * Reads and adds the references in stored shapes. The child's shape lists its references, and the parent's shape lists
 * the names of its child collections.
 */
import type { StoreTransaction } from "@reefkv/client"
import { errorIn } from "../../errors/errors.ts"
import type { AnyCollection } from "../definitions/Collection.ts"
import {
  isSameReference,
  type Reference,
  referenceAt,
  type StoredReference,
  serves,
  shownReference,
  unchangedSince
} from "../definitions/references.ts"
import { checkFit, checkKeyTypes, type Demands, demandsOf, isFreshIn } from "./fitShape.ts"
import { firstShapeOf } from "./shapeAdditions.ts"
import {
  indexesIn,
  isDroppedIn,
  readShape,
  type StoredIndex,
  type StoredShape,
  writeShape,
  writtenVersionOf
} from "./storedShape.ts"

/** Returns a declared reference in the form that the shape needs: with the names that rows are written with. */
export const referenceIn = (shape: StoredShape, { migrations }: AnyCollection, declared: StoredReference) =>
  referenceAt(migrations, declared, writtenVersionOf(shape))

export const hasReference = ({ references = [] }: StoredShape, wanted: StoredReference): boolean =>
  references.some(
    (one) => isSameReference(one, wanted) && one.migrations >= wanted.migrations && one.isInKey === wanted.isInKey
  )

/**
 * Throws if a field of a reference gets its value from a default, or may do so because the schema is opaque. The
 * reference checks see only stored values, so they would miss a parent key that a read supplies. Transforms need no
 * refusal; see withStoredParents.ts.
 */
export const refuseDefaults = ({ name, references = [] }: AnyCollection, { defaults }: Demands): void => {
  for (const { stored } of references) {
    const found = stored.isInKey ? undefined : defaults.find(({ field }) => stored.fields.includes(field))
    if (found === undefined) continue
    const problem = `${found.field} must not get its value from a default, or from a schema that ReefKV cannot inspect`
    throw errorIn(name, `${problem}, because it is in ${shownReference(stored)}`)
  }
}

/**
 * Throws if a migration up to `version` may change the fields of a stored reference that the definition does not
 * declare. The reference checks see only stored values, and could not follow such a migration. Must be called before
 * rows are written in a later version.
 */
export const refuseLostReferences = (shape: StoredShape, definition: AnyCollection, version: number): void => {
  const { migrations, name, references = [] } = definition
  for (const one of shape.references ?? []) {
    const isDeclared = references.some(({ stored }) => isSameReference(referenceAt(migrations, stored, version), one))
    if (one.isInKey || isDeclared) continue
    if (unchangedSince(migrations.slice(0, version), one.fields) <= writtenVersionOf(shape)) continue
    const advice = "Declare that reference if the fields keep their names, or else call db.dropReference first"
    throw errorIn(name, `a new migration may change the fields of ${shownReference(one)}. ${advice}`)
  }
}

/**
 * Adds the references to the shapes of the child and its parents. If a parent has no shape yet, its shape is created.
 */
export const addReferences = async (
  txn: StoreTransaction,
  definition: AnyCollection,
  references: ReadonlyArray<Reference<AnyCollection>>
): Promise<void> => {
  const { name } = definition
  const shapeOf = async (one: AnyCollection): Promise<StoredShape> =>
    (await readShape(txn, one.name)) ?? firstShapeOf(one, await demandsOf(one))
  for (const { stored: declared, to } of references) {
    const parent = await shapeOf(to)
    checkKeyTypes(parent, to)
    const { referencedBy = [] } = parent
    if (!referencedBy.includes(name))
      writeShape(txn, to.name, { ...parent, referencedBy: [...referencedBy, name], changes: parent.changes + 1 })
    const child = await shapeOf(definition)
    // A newer program can have migrated the fields since the definition was declared.
    checkFit(child, definition)
    const stored = referenceIn(child, definition, declared)
    if (hasReference(child, stored)) continue
    const others = child.references?.filter((one) => !isSameReference(one, stored)) ?? []
    writeShape(txn, name, { ...child, references: [...others, stored], changes: child.changes + 1 })
  }
}

/**
 * Returns the indexes in which the children of one parent form one range, including indexes that are still being
 * filled.
 */
const indexesFor = (shape: StoredShape, { fields }: StoredReference): ReadonlyArray<StoredIndex> =>
  indexesIn(shape).filter((index) => serves(index.field, fields) && !isDroppedIn(shape, index))

/** The indexes that have an entry for every child. */
export const readyIndexesFor = (shape: StoredShape, reference: StoredReference): ReadonlyArray<StoredIndex> =>
  indexesFor(shape, reference).filter(
    ({ field, state }) =>
      state === "whole" && isFreshIn(shape, { field, migrations: reference.migrations, hasDefault: false })
  )

/**
 * Returns the references that would lose their last usable index. An index that is still being filled cannot replace a
 * ready index.
 */
export const referencesNeeding = (
  shape: StoredShape,
  isRemoved: (index: StoredIndex) => boolean
): ReadonlyArray<StoredReference> =>
  (shape.references ?? []).filter((reference) => {
    const ready = readyIndexesFor(shape, reference)
    const best = ready.length > 0 ? ready : indexesFor(shape, reference)
    return !reference.isInKey && best.length > 0 && best.every(isRemoved)
  })
