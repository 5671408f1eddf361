/**
 * Makes the lists of indexTypes.ts from the rows. While it reads them, writers add their types to a second list, `checking`,
 * so that no write behind the pass is missed.
 */
import { fieldValuesOf } from "../../format/indexEntries.ts"
import { rowKeyOf } from "../../format/layout.ts"
import type { AnyCollection } from "../definitions/Collection.ts"
import { typeOf } from "../definitions/typedFields.ts"
import { valueOrStored } from "../rows/readValue.ts"
import { needsOf } from "../shapes/fitShape.ts"
import { isAt, needsCheck, type StatedField, searchedFieldsOf } from "../shapes/indexTypes.ts"
import { updateShape } from "../shapes/storedShape.ts"
import { forEachRow } from "./forEachRow.ts"
import { outlastLease, type ShapeWork } from "./ShapeWork.ts"

/** Checks the definition's fields that are in doubt or have no list. Call it inside `Indexer.alone`. */
export const checkTypes = async (work: ShapeWork, definition: AnyCollection): Promise<void> => {
  const { shapes, signal, store } = work
  const { name: collection } = definition
  const needs = await needsOf(definition)
  let due: ReadonlyArray<StatedField> = []
  const hasBegun = await updateShape(store, collection, (shape) => {
    const { types = [] } = shape
    due = searchedFieldsOf(shape, definition, needs).filter((one) => needsCheck(shape, one))
    const begun = due.map((one) => ({ index: one.index, at: one.at, ...types.find(isAt(one)), checking: one.stated }))
    return due.length === 0 ? undefined : { types: [...types.filter((one) => !due.some(isAt(one))), ...begun] }
  })
  if (!hasBegun) return
  await outlastLease(work)

  const fields = due.map((one) => ({
    ...one,
    valuesOf: fieldValuesOf(one.declared, one.at, false),
    found: new Set<string>()
  }))
  await forEachRow(store, collection, signal, async (_, packed, row) => {
    const value = await valueOrStored(definition, { key: rowKeyOf(collection, packed), row })
    for (const { found, valuesOf } of fields) for (const one of valuesOf(value)) found.add(typeOf(one))
  })

  await updateShape(store, collection, ({ types }) => ({
    types: types?.map((one) => {
      const { at, checking, index } = one
      const found = fields.find(isAt(one))?.found
      return found && checking ? { index, at, listed: [...found.union(new Set(checking))] } : one
    })
  }))
  shapes.forget(collection)
  shapes.indexes.onOtherShape(definition)
}
