/** What a write does about a field that its row lacks, and to which some version of the program gives a default. */
import {
  addConstant,
  type DefaultedField,
  decodeValue,
  gapsOf,
  join,
  lacksField,
  type Row,
  rowsOf,
  unpackKey
} from "@reefkv/format/internal"
import { CollectionError } from "../../common/errors.ts"
import { isEqual } from "../../schemas/compare.ts"
import { encoded } from "../../schemas/validated.ts"
import { declaredFieldsOf, fieldsOf } from "../definitions/indexEntries.ts"
import { covers, valuesOf } from "../shapes/indexDefaults.ts"
import type { Target } from "../shapes/Target.ts"
import { valueToStore } from "./readValue.ts"

/** The fields that the row lacks, without those that the writer knows to stay absent in every read. */
export const gapsIn = async (
  { collection, defaulted, writer }: Target,
  packed: Uint8Array,
  row: Row,
  stored: unknown
): Promise<ReadonlyArray<DefaultedField>> => {
  const gaps: Array<DefaultedField> = []
  let read: unknown
  for (const one of defaulted) {
    const { field } = one
    if (!lacksField(stored, field)) continue
    if (writer?.defaults.some((own) => own.field === field && covers(own, one))) {
      read ??= await valueToStore(writer.definition, row, join(rowsOf(collection), packed))
      if (isEqual(valuesOf(stored, field), valuesOf(read, field))) continue
    }
    gaps.push(one)
  }
  return gaps
}

export const gapKeyOf = ({ collection }: Target, { field }: DefaultedField, packed: Uint8Array): Uint8Array =>
  join(gapsOf(collection, field), packed)

/**
 * A gap in a unique index could hide a duplicate. So the row gets the constant default of the other version. It is refused if the
 * value is computed, or if the writer indexes the field itself and so means it to be absent. Returns undefined if the row stays.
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
