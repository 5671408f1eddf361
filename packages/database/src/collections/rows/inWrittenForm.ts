/**
 * Converts new rows to the schema version in which the collection is currently written. Until `db.upgrade`, that can be
 * an older version than the definition's.
 */
import type { KvTransaction } from "@reefkv/client/facade"
import { decodeValue, type Row, unpackKey } from "@reefkv/format"
import { olderForm } from "../../schemas/olderForm.ts"
import { encoded } from "../../schemas/validated.ts"
import type { AnyCollection, Shape } from "../shapes/shapes.ts"
import { checkUniqueAcrossVersions, type NewRow } from "./uniqueAcrossVersions.ts"

/**
 * Converts the rows and checks their unique fields, but does not write them. Needed only while `hasSeveralForms` is
 * true. `previous` is the row that an update replaces. Throws CollectionError.
 */
export const inWrittenForm = async (
  txn: KvTransaction,
  definition: AnyCollection,
  shape: Shape,
  rows: ReadonlyArray<NewRow>,
  previous?: Row
): Promise<ReadonlyArray<NewRow>> => {
  const { keyTypes, limits, migrations, name: collection } = definition
  const { version } = shape
  const before = previous?.version === version ? decodeValue(previous.encoded) : undefined
  const written: Array<NewRow> = []
  for (const row of version === migrations.length ? [] : rows) {
    const details = { collection, key: unpackKey(row.packed, keyTypes) }
    const value = await olderForm(definition, decodeValue(row.encoded), version, details, before)
    written.push({ packed: row.packed, encoded: encoded(value, details, limits) })
  }
  await checkUniqueAcrossVersions(txn, definition, shape, rows, before === undefined ? [] : written)
  return version === migrations.length ? rows : written
}
