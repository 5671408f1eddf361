/**
 * Handles gaps when a row is written. A gap is an indexed field that the stored row lacks, but for which some version
 * of the program has a default.
 */

import { CollectionError } from "../../errors/errors.ts"
import { addConstant, type DefaultedField, lacksField } from "../../format/gaps.ts"
import { pathOf } from "../../format/indexPaths.ts"
import { unpackKey } from "../../format/key.ts"
import { gapsOf, join, type Row, rowsOf } from "../../format/layout.ts"
import { decodeValue } from "../../format/values.ts"
import type { Added } from "../../schemas/migrations/withDefaults.ts"
import { encoded } from "../../schemas/validation/validated.ts"
import { isEqual } from "../../schemas/values/compare.ts"
import { declaredFieldsOf, fieldsOf } from "../definitions/indexEntries.ts"
import { covers, valuesOf } from "../shapes/indexDefaults.ts"
import type { Target } from "../shapes/Target.ts"
import { valueToStore } from "./readValue.ts"

/**
 * Returns the row's gaps: the defaulted fields that it lacks. A field is left out if the writer can prove that no read
 * will add a value for it.
 */
export const gapsIn = async (
  { collection, defaulted, writer }: Target,
  packed: Uint8Array,
  row: Row,
  stored: unknown
): Promise<ReadonlyArray<DefaultedField>> => {
  const gaps: Array<DefaultedField> = []
  const added: Added = []
  let read: unknown
  for (const one of defaulted) {
    const { field } = one
    if (!lacksField(stored, field)) continue
    if (writer?.defaults.some((own) => own.field === field && covers(own, one))) {
      const { definition } = writer
      // A version without the reference reads the parent key that this version withholds, so run the transforms.
      read ??= await valueToStore(definition, row, join(rowsOf(collection), packed), added, !!definition.references)
      const isWithheld = added.some(([path, value]) => value === undefined && pathOf(path, path.length) === field)
      if (!isWithheld && isEqual(valuesOf(stored, field), valuesOf(read, field))) continue
    }
    gaps.push(one)
  }
  return gaps
}

export const gapKeyOf = ({ collection }: Target, { field }: DefaultedField, packed: Uint8Array): Uint8Array =>
  join(gapsOf(collection, field), packed)

/**
 * Closes the gaps in unique indexes, where a gap could hide a duplicate. Returns the row with the constant default of
 * the other program version filled in, or undefined if the row needs no change. The write is refused if the default is
 * computed, or if the writer indexes the field itself without a default and so intends it to be absent.
 */
export const withUniqueDefaults = (
  { collection, indexes, keyTypes, writer }: Target,
  packed: Uint8Array,
  row: Row,
  gaps: ReadonlyArray<DefaultedField>
): Row | undefined => {
  const unique = indexes.flatMap(({ field, isUnique }) => (isUnique ? fieldsOf(field) : []))
  const open = gaps.filter(({ field, version }) => version === row.version && unique.includes(field))
  if (writer === undefined || open.length === 0) return undefined
  const { definition, defaults } = writer
  const details = { collection, key: unpackKey(packed, keyTypes) }
  const value = decodeValue(row.encoded)
  let isChanged = false
  for (const { constants, field, isComputed } of open) {
    const own = defaults.find((one) => one.field === field)
    const isAdded = (own?.constants ?? constants).map((constant) => addConstant(value, constant)).includes(true)
    isChanged ||= isAdded
    const isDeclared =
      own === undefined && declaredFieldsOf([...definition.unique, ...definition.index]).includes(field)
    if (isComputed || (isAdded && isDeclared)) {
      const problem = `${field} is missing. It is in a unique index, and another version of the program can read a value for it. Write the field, or call db.upgrade if that version is gone`
      throw new CollectionError("invalid-value", problem, { ...details, field })
    }
  }
  return isChanged ? { ...row, encoded: encoded(value, details, definition.limits) } : undefined
}
