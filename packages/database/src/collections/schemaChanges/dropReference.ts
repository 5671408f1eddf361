/** Removes a reference from the shapes of the child and the parent. */

import { errorIn } from "../../errors/errors.ts"
import type { FieldNames } from "../../format/indexPaths.ts"
import { shown } from "../../format/shown.ts"
import type { AnyCollection } from "../definitions/Collection.ts"
import { hasFields, isSameReference, shownReference } from "../definitions/references.ts"
import { referenceIn } from "../shapes/storedReferences.ts"
import { readShape, writeShape } from "../shapes/storedShape.ts"
import { outlastLease, type ShapeWork } from "./ShapeWork.ts"

/**
 * Replaces an empty list by undefined, because a stored shape omits `references` and `referencedBy` when they are
 * empty.
 */
const unlessEmpty = <A>(all: ReadonlyArray<A> | undefined): ReadonlyArray<A> | undefined =>
  all?.length === 0 ? undefined : all

/**
 * Drops the reference, and resolves when no program enforces it any more. Returns false if no reference is stored on
 * these fields.
 */
export const dropReference = async (work: ShapeWork, definition: AnyCollection, on: FieldNames): Promise<boolean> => {
  const { name, references: declared = [] } = definition
  const fields = [on].flat()
  if (fields.length === 0 || !fields.every((field) => typeof field === "string"))
    throw errorIn(name, `dropReference needs a field or an array of fields, got ${shown(on)}`)
  await work.shapes.check(definition)
  const parents = await work.store.transaction(async (txn) => {
    const child = await readShape(txn, name)
    if (child === undefined) return []
    const all = child.references ?? []
    const needed = declared.flatMap(({ stored }) => [stored, referenceIn(child, definition, stored)])
    const gone = all.filter((one) => hasFields(one, fields) && !needed.some((own) => isSameReference(one, own)))
    if (gone.length === 0) return []
    const kept = all.filter((one) => !gone.includes(one))
    writeShape(txn, name, { ...child, references: unlessEmpty(kept), changes: child.changes + 1 })
    for (const { parent } of gone) {
      const shape = kept.some((one) => one.parent === parent) ? undefined : await readShape(txn, parent)
      if (shape === undefined) continue
      const referencedBy = unlessEmpty(shape.referencedBy?.filter((one) => one !== name))
      writeShape(txn, parent, { ...shape, referencedBy, changes: shape.changes + 1 })
    }
    return gone.map(({ parent }) => parent)
  })
  if (parents.length === 0) {
    const own = declared.find(({ stored }) => hasFields(stored, fields))
    if (own === undefined) return false
    throw errorIn(name, `dropReference: the definition declares ${shownReference(own.stored)}; remove it there first`)
  }
  work.shapes.onReferencesChanged([name, ...parents])
  await outlastLease(work)
  return true
}
