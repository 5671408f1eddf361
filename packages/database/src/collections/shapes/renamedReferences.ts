/**
 * Carries a reference through the upgrade that renames its fields. Until then, the shape has it under the old names,
 * which the rows are written with.
 *
 * The invariant: a parent is deleted only by a program that knows the reference under each name that a child can be
 * written with. So the upgrade adds the new names one lease before the first row in the new form, and removes the old
 * names with the switch. The index on the new names is not ready until all rows are rewritten, so deletes of parents
 * are refused in between.
 */

import type { AnyCollection } from "../definitions/Collection.ts"
import { isSameReference, referenceAt, type StoredReference } from "../definitions/references.ts"
import { type StoredShape, writtenVersionOf } from "./storedShape.ts"

/** Returns the declared reference of which `one` has the old names, if there is one. */
const renamedTo = (shape: StoredShape, { migrations, references }: AnyCollection, one: StoredReference) =>
  references
    ?.map(({ stored }) => stored)
    .find(
      (own) => !isSameReference(own, one) && isSameReference(referenceAt(migrations, own, writtenVersionOf(shape)), one)
    )

/** Returns the stored references, and the renamed ones under their new names too. */
export const withBothNames = (shape: StoredShape, definition: AnyCollection): StoredShape["references"] => {
  const added = shape.references?.flatMap((one) => renamedTo(shape, definition, one) ?? []) ?? []
  return shape.references?.filter((one) => !added.some((own) => isSameReference(own, one))).concat(added)
}

/** Removes the references under old names. If `among` is given, it must have the reference under the new names. */
export const withoutRenamed = (
  shape: StoredShape,
  definition: AnyCollection,
  among?: ReadonlyArray<StoredReference>
): StoredShape => {
  const references = shape.references?.filter((one) => {
    const own = renamedTo(shape, definition, one)
    return own === undefined || among?.some((other) => isSameReference(other, own)) === false
  })
  return references === undefined ? shape : { ...shape, references }
}
