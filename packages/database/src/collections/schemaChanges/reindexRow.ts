/** Stores a row as a definition reads it, if an index, a generated default or a repair needs that. */
import type { KvTransaction } from "@reefkv/client/facade"
import { decodeValue, join, lacksField, type Row, rowsOf, unpackKey } from "@reefkv/format/internal"
import { isEqual } from "../../schemas/compare.ts"
import { olderForm } from "../../schemas/olderForm.ts"
import { encoded } from "../../schemas/validated.ts"
import { withAbsent } from "../../schemas/withDefaults.ts"
import { areSameEntries, entriesOf } from "../definitions/indexEntries.ts"
import { valueToStore } from "../rows/readValue.ts"
import { gapKeyOf, gapsIn } from "../rows/writeGaps.ts"
import { writeRow } from "../rows/writeRow.ts"
import { valuesOf } from "../shapes/indexDefaults.ts"
import type { AnyCollection, Shapes } from "../shapes/shapes.ts"
import { onRowRewritten } from "./RewrittenRows.ts"

/** Returns the defaulted fields that the schema has given a value. Throws CollectionError, and then writes nothing. */
export const reindexRow = async (
  txn: KvTransaction,
  shapes: Shapes,
  definition: AnyCollection,
  packed: Uint8Array,
  row: Row,
  isRepair = false
): Promise<ReadonlyArray<string>> => {
  const { keyTypes, migrations, name: collection } = definition
  const { limit, target, version } = await shapes.forWrite(definition)
  const details = { collection, key: unpackKey(packed, keyTypes) }
  const key = join(rowsOf(collection), packed)
  const stored = decodeValue(row.encoded)
  let value = await valueToStore(definition, row, key, undefined, isRepair)
  if (version < migrations.length) {
    value = await olderForm(definition, value, version, details)
    // The row may hold what only the older program uses, so it only gains the defaults.
    if (row.version === version) value = withAbsent(decodeValue(row.encoded), value)
  }
  const lacking = target.defaulted.filter(({ field }) => lacksField(stored, field))
  const filled = lacking
    .map(({ field }) => field)
    .filter((field) => !isEqual(valuesOf(stored, field), valuesOf(value, field)))
  const isSame = target.indexes.every((index) =>
    areSameEntries(entriesOf(collection, index, stored, packed), entriesOf(collection, index, value, packed))
  )
  const isRepaired = isRepair && (row.version !== version || !isEqual(stored, value))
  if (isRepaired || !isSame || filled.length > 0) {
    txn.limitCommit(limit)
    await writeRow(txn, target, packed, row, { ...row, encoded: encoded(value, details, definition.limits), version })
    onRowRewritten(txn, collection)
  } else if (lacking.length > 0) {
    txn.limitCommit(limit)
    for (const gap of await gapsIn(target, packed, row, stored)) txn.put(gapKeyOf(target, gap, packed), packed)
  }
  return row.version === version ? filled : []
}
