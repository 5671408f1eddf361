/**
 * Makes the lists of indexTypes.ts from the rows. While it reads them, writers add their types to a second list, `checking`,
 * so that no write behind the pass is missed.
 */
import { fieldValuesOf } from "../../format/indexEntries.ts"
import { rowKeyOf } from "../../format/layout.ts"
import { isLiteralInShape } from "../../format/pathsInShape.ts"
import type { AnyCollection } from "../definitions/Collection.ts"
import { typeOf } from "../definitions/typedFields.ts"
import { valueOrStored } from "../rows/readValue.ts"
import { needsOf } from "../shapes/fitShape.ts"
import { isAt, needsCheck, type Place, type StatedField, searchedFieldsOf } from "../shapes/indexTypes.ts"
import { type StoredShape, updateShape } from "../shapes/storedShape.ts"
import { forEachRow } from "./forEachRow.ts"
import { outlastLease, type ShapeWork } from "./ShapeWork.ts"

/** Collects the types that a pass over the rows finds in some fields. */
class FoundTypes<Field extends Place> {
  private readonly fields: ReadonlyArray<
    Place & { readonly valuesOf: (row: unknown) => ReadonlyArray<unknown>; readonly found: Set<string> }
  >

  constructor(fields: ReadonlyArray<Field>, readerOf: (field: Field) => (row: unknown) => ReadonlyArray<unknown>) {
    this.fields = fields.map((one) => ({ index: one.index, at: one.at, valuesOf: readerOf(one), found: new Set() }))
  }

  note(row: unknown): void {
    for (const { found, valuesOf } of this.fields) for (const value of valuesOf(row)) found.add(typeOf(value))
  }

  /** Returns the shape's lists at the end of the pass. */
  listedIn({ types }: StoredShape): StoredShape["types"] {
    return types?.map((one) => {
      const { at, checking, index } = one
      const found = this.fields.find(isAt(one))?.found
      return found && checking ? { index, at, listed: [...found.union(new Set(checking))] } : one
    })
  }
}

/** Begins to list all types anew in a downgrade. Those of the new form would keep the older program from its indexes. */
export const withEmptyChecks = ({ types }: StoredShape): StoredShape["types"] =>
  types?.map((one) => ({ ...one, checking: [] }))

/** Returns the collector for such a pass, which notes the rows as they are stored. */
export const storedTypesOf = (shape: StoredShape): FoundTypes<Place> =>
  new FoundTypes(shape.types ?? [], ({ at, index }) => fieldValuesOf(index, at, isLiteralInShape(shape, index)))

/** Checks the definition's fields that are in doubt or have no list. Call it inside `Indexer.alone`. */
export const checkTypes = async (work: ShapeWork, definition: AnyCollection): Promise<void> => {
  const { shapes, signal, store } = work
  const { name: collection } = definition
  const needs = await needsOf(definition)
  let due: ReadonlyArray<StatedField> = []
  const hasBegun = await updateShape(store, collection, (shape) => {
    const { types = [] } = shape
    due = searchedFieldsOf(shape, definition, needs).filter((one) => needsCheck(shape, one))
    // A union lists only the types that occur. Otherwise a version that does not know all of them would lose the index.
    const begun = due.map((one) => ({
      index: one.index,
      at: one.at,
      ...types.find(isAt(one)),
      checking: one.stated.length === 1 ? one.stated : []
    }))
    return due.length === 0 ? undefined : { types: [...types.filter((one) => !due.some(isAt(one))), ...begun] }
  })
  if (!hasBegun) return
  await outlastLease(work)

  const found = new FoundTypes(due, ({ at, declared }) => fieldValuesOf(declared, at, false))
  await forEachRow(store, collection, signal, async (_, packed, row) =>
    found.note(await valueOrStored(definition, { key: rowKeyOf(collection, packed), row }))
  )
  await updateShape(store, collection, (shape) => ({ types: found.listedIn(shape) }))
  shapes.forget(collection)
  shapes.indexes.onOtherShape(definition)
}
