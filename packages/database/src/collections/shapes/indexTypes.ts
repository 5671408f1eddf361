/**
 * Lists in the shape which types the values of an index have. An index sorts by type first, and stores a date as a number.
 * After a field's type has changed without a migration, a range of the index would therefore hold the wrong rows.
 *
 * The invariant: once an index is filled, each stored value of a listed field has a listed type. The list begins with the
 * types that the schema states when the index is added. A write or a backfill adds any other type before it commits. Only
 * checkTypes.ts and a downgrade remove types, and only the former makes the list for an index that has none.
 */

import { aheadOfOthers, outsideTransaction, type Store } from "@reefkv/client"
import { fieldValuesOf } from "../../format/indexEntries.ts"
import { decodeRow, indexOf, rowKeyOf, tuplesWith } from "../../format/layout.ts"
import { isLiteralInShape } from "../../format/pathsInShape.ts"
import { decodeValue } from "../../format/values.ts"
import type { AnyCollection } from "../definitions/Collection.ts"
import { type TypedField, typedFieldsOf, typeOf } from "../definitions/typedFields.ts"
import { type Need, searchedIn } from "./fitShape.ts"
import { type FieldTypes, readShape, type StoredShape, writeShape } from "./storedShape.ts"
import type { Target } from "./Target.ts"

export type Place = Pick<FieldTypes, "at" | "index">

/** A field of a stored index, with what a definition says about it. */
export type StatedField = Place & TypedField & { readonly declared: string }

export const isAt = (place: Place) => (other: Place) => other.index === place.index && other.at === place.at

/** Returns the fields of a declared index whose types the schema states. `index` is the name of the stored index. */
export const statedFieldsOf = (definition: AnyCollection, declared: string, index = declared): Array<StatedField> =>
  typedFieldsOf(definition)
    .get(declared)
    ?.flatMap((typed, at) => (typed === undefined ? [] : { ...typed, at, declared, index })) ?? []

/** Returns those fields of all indexes that the definition can search. */
export const searchedFieldsOf = (shape: StoredShape, definition: AnyCollection, needs: ReadonlyArray<Need>) =>
  needs.flatMap((need) => {
    const index = searchedIn(shape, definition, need)
    return index === undefined ? [] : statedFieldsOf(definition, need.field, index)
  })

/** Returns the shape's lists, with new ones for these fields of indexes that have no entries yet. */
export const withFirstTypes = (
  { types = [] }: StoredShape,
  fields: ReadonlyArray<StatedField>
): StoredShape["types"] => {
  const others = types.filter((one) => !fields.some(isAt(one)))
  const all = [...others, ...fields.map(({ at, index, stated }) => ({ index, at, listed: stated }))]
  return all.length === 0 ? undefined : all
}

const listedIn = ({ types }: StoredShape, place: Place) => types?.find(isAt(place))?.listed

export const isUnlisted = (shape: StoredShape, place: Place): boolean => listedIn(shape, place) === undefined

/** A union is never in doubt, because a read accepts any type in it. */
export const isOtherType = ({ stated }: TypedField, type: string): boolean => stated.length === 1 && type !== stated[0]

/** Whether the field may have a value that a read refuses for its type. */
export const isInDoubt = (shape: StoredShape, field: StatedField): boolean =>
  listedIn(shape, field)?.some((type) => isOtherType(field, type)) === true

export const needsCheck: typeof isInDoubt = (shape, field) => isUnlisted(shape, field) || isInDoubt(shape, field)

/**
 * Returns a function that gives the field's values in a stored row. A row from before the index's last migration has none.
 * Its rewrite has checked the migrated value, and has left it alone if only a number became a date.
 */
const valuesIn = (shape: StoredShape, { at, index }: Place) => {
  const since = shape.fresh.find(({ field }) => field === index)?.migrations ?? 0
  const valuesOf = fieldValuesOf(index, at, isLiteralInShape(shape, index))
  return (value: unknown, version: number): ReadonlyArray<unknown> => (version < since ? [] : valuesOf(value))
}

/**
 * Looks for another type in the first and the last row of the field's index. It stands in for the list until a program that
 * writes has made one. The index's order makes it exact for a first field, except between numbers and dates.
 */
export const endsHaveOtherType = async (store: Store, collection: string, shape: StoredShape, field: StatedField) => {
  const snapshot = store.snapshot()
  const range = tuplesWith(indexOf(collection, field.index))
  const ends = await Promise.all(
    [false, true].map((reverse) => snapshot.scan({ ...range, limit: 1, reverse }).toArray())
  )
  const rows = await snapshot.getMany(ends.flat().map(([, packed]) => rowKeyOf(collection, packed)))
  const values = rows
    .flatMap((bytes) => (bytes === undefined ? [] : decodeRow(bytes)))
    .flatMap(({ encoded, version }) => valuesIn(shape, field)(decodeValue(encoded), version))
  return values.some((value) => isOtherType(field, typeOf(value)))
}

/** It leaves the counter `changes` alone, because a longer list makes no lease and no backfill invalid. */
const addType = (store: Store, collection: string, place: Place, type: string): Promise<void> =>
  store.transaction(async (txn) => {
    const shape = await readShape(txn, collection)
    const found = shape?.types?.find(isAt(place))
    if (shape === undefined || found === undefined || typesInAll(found).has(type)) return
    const { checking, listed } = found
    const longer = {
      ...found,
      ...(listed && { listed: [...new Set([...listed, type])] }),
      ...(checking && { checking: [...new Set([...checking, type])] })
    }
    writeShape(txn, collection, { ...shape, types: shape.types?.map((one) => (one === found ? longer : one)) })
  })

const typesInAll = ({ checking, listed }: FieldTypes): Set<string> =>
  new Set(listed?.filter((type) => checking?.includes(type) !== false) ?? checking)

/** Returns the function that keeps the invariant for the rows that are written under this shape. */
export const typeListerOf = (
  store: Store,
  collection: string,
  shape: StoredShape,
  onAdded?: () => Promise<unknown>
): Target["listTypes"] => {
  const fields = shape.types?.map((one) => ({ place: one, known: typesInAll(one), valuesOf: valuesIn(shape, one) }))
  if (fields === undefined) return undefined
  const listTypes = (row: unknown, version: number): Promise<void> | undefined => {
    for (const { known, place, valuesOf } of fields) {
      for (const value of valuesOf(row, version)) {
        const type = typeOf(value)
        if (known.has(type)) continue
        const adding = outsideTransaction(() =>
          aheadOfOthers(() => addType(store, collection, place, type)).then(onAdded)
        )
        return adding.then(() => {
          known.add(type)
          return listTypes(row, version)
        })
      }
    }
    return undefined
  }
  return listTypes
}
