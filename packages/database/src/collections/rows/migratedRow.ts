/**
 * Checks the result of a row's migrations before that result is stored. Storing it overwrites the only copy of the
 * original, so a faulty migration could not be corrected afterwards.
 */

import { eachElement, stepsOf } from "../../format/indexPaths.ts"
import { unpackKey } from "../../format/key.ts"
import { join, type Row, rowsOf } from "../../format/layout.ts"
import { decodeValue } from "../../format/values.ts"
import { migrated } from "../../schemas/migrations/upgraded.ts"
import type { Added } from "../../schemas/migrations/withDefaults.ts"
import { withStoredParents } from "../../schemas/migrations/withStoredParents.ts"
import { pathOf, tried } from "../../schemas/tree/Schema.ts"
import { type TypeMismatch, typeMismatchesIn } from "../../schemas/validation/typeMismatches.ts"
import { inDoubt } from "../../schemas/validation/validated.ts"
import { isEqual } from "../../schemas/values/compare.ts"
import { deepCopyOf } from "../../schemas/values/copies.ts"
import { differenceOf } from "../../schemas/values/differenceOf.ts"
import { countNaN, isNotANumber } from "../../schemas/values/leaves.ts"
import { valueAt } from "../../schemas/values/paths.ts"
import type { AnyCollection } from "../definitions/Collection.ts"
import { fieldsOf } from "../definitions/indexEntries.ts"
import { valueToStore } from "./readValue.ts"

export interface MigratedRow {
  /** The value as a read returns it. */
  readonly value: unknown
  /**
   * The fields whose types contradict the schema. Empty if the migrations have not changed the row, because they are
   * then not the cause of a mismatch.
   */
  readonly broken: ReadonlyArray<TypeMismatch>
}

/** Migrates the row and checks the types of the result. `added` and `computes` are passed on to `valueToStore`. */
export const migratedRow = async (
  definition: AnyCollection,
  packed: Uint8Array,
  row: Row,
  added?: Added,
  computes = false
): Promise<MigratedRow> => {
  const { keyTypes, migrations, name: collection, schema } = definition
  if (row.version >= migrations.length) {
    return { value: await valueToStore(definition, row, join(rowsOf(collection), packed), added, computes), broken: [] }
  }
  const details = () => ({ collection, key: unpackKey(packed, keyTypes) })
  const migrate = () => migrated(migrations, decodeValue(row.encoded), row.version, migrations.length, details)
  const first = await withStoredParents(definition, migrate(), added, true)
  if (typeMismatchesIn(schema, first).length === 0) return { value: first, broken: [] }
  // Compare with the original only after a mismatch, to save the cost for other rows. The migration is repeated,
  // because `withStoredParents` has changed the first result in place.
  added?.splice(0)
  const result = migrate()
  // The row is decoded again, because a migration may change its argument.
  const isChanged = differenceOf(decodeValue(row.encoded), result) !== undefined
  const value = await withStoredParents(definition, result, added, true)
  return { value, broken: isChanged ? typeMismatchesIn(schema, value) : [] }
}

/** Throws CollectionError for the first broken field, if there is one. */
export const refuseBroken = (
  { keyTypes, name: collection }: AnyCollection,
  packed: Uint8Array,
  [first]: MigratedRow["broken"]
): void => {
  if (first === undefined) return
  const { expected, found = "a function or a symbol", path } = first
  const fault = found === "undefined" ? "is missing" : `must be ${expected.join(" or ")}, got ${found}`
  const problem = `${fault}. The stored row is unchanged. Correct the migration or the row`
  throw inDoubt(path, problem, { collection, key: unpackKey(packed, keyTypes) }, "after the migrations, ")
}

/** Throws if `next`, the row's new value, keeps a field that the migrations have broken. */
export const refuseStillBroken = async (
  definition: AnyCollection,
  packed: Uint8Array,
  row: Row,
  next: unknown
): Promise<void> => {
  await refuseNotANumber(definition, packed, row, next)
  const left = typeMismatchesIn(definition.schema, next)
  if (left.length === 0) return
  const { broken } = await migratedRow(definition, packed, row)
  refuseBroken(
    definition,
    packed,
    broken.filter(({ path }) => left.some((one) => isEqual(one.path, path)))
  )
}

/**
 * A patch skips untouched fields, so it would store a migration's NaN or invalid date in a field that is optional or
 * transformed.
 */
const refuseNotANumber = async (definition: AnyCollection, packed: Uint8Array, row: Row, next: unknown) => {
  const count = countNaN(next)
  if (count === 0 || count <= countNaN(decodeValue(row.encoded))) return
  const paths = (await tried(definition.schema, deepCopyOf(next)))?.issues?.map(pathOf) ?? []
  const path = paths.find((one) => isNotANumber(valueAt(next, one)))
  if (path === undefined) return
  const [expected, found] =
    valueAt(next, path) instanceof Date ? (["date", "invalid date"] as const) : (["number", "NaN"] as const)
  refuseBroken(definition, packed, [{ path, expected: [expected], found }])
}

/** Whether the broken field is a field of the index, or contains one, or is a part of one. */
export const affectsIndex = ({ path }: TypeMismatch, index: string): boolean =>
  fieldsOf(index).some(
    (field) =>
      path[0] === field ||
      stepsOf(field)?.every((step, i) => i >= path.length || step === eachElement || step === String(path[i]))
  )
