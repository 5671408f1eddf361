/** Stores a row as a definition reads it, if an index, a generated default or a repair needs that. */
import type { KvTransaction } from "@reefkv/client/facade"
import { decodeValue, lacksField, type Row, unpackKey } from "@reefkv/format/internal"
import { isEqual } from "../../schemas/compare.ts"
import { olderForm } from "../../schemas/olderForm.ts"
import { encoded } from "../../schemas/validated.ts"
import { withAbsent } from "../../schemas/withDefaults.ts"
import { areSameEntries, entriesOf } from "../definitions/indexEntries.ts"
import { gapKeyOf, gapsIn } from "../rows/writeGaps.ts"
import { writeRow } from "../rows/writeRow.ts"
import type { Need } from "../shapes/fitShape.ts"
import { valuesOf } from "../shapes/indexDefaults.ts"
import type { AnyCollection, Shapes } from "../shapes/shapes.ts"
import { affectsIndex, migratedRow, refuseBroken } from "./migratedRow.ts"
import { onRowRewritten } from "./RewrittenRows.ts"

interface Purpose {
  readonly isRepair?: boolean
  /** The indexes that count as complete when all rows have been visited. */
  readonly stale?: ReadonlyArray<Need>
}

/** Returns the defaulted fields that the schema has given a value. Throws CollectionError, and then writes nothing. */
export const reindexRow = async (
  txn: KvTransaction,
  shapes: Shapes,
  definition: AnyCollection,
  packed: Uint8Array,
  row: Row,
  { isRepair = false, stale = [] }: Purpose = {}
): Promise<ReadonlyArray<string>> => {
  const { keyTypes, migrations, name: collection } = definition
  const { limit, target, version } = await shapes.forWrite(definition)
  const details = { collection, key: unpackKey(packed, keyTypes) }
  const stored = decodeValue(row.encoded)
  const { broken, value: newest } = await migratedRow(definition, packed, row, undefined, isRepair)
  // NaN or a missing field has no entry, so the row may need no write. The index would lack it after a correction.
  const indexed = broken.filter((one) =>
    stale.some((need) => need.migrations > row.version && affectsIndex(one, need.field))
  )
  refuseBroken(definition, packed, indexed)
  let value = newest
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
    // A row that keeps its version only gains defaults.
    if (row.version !== version) refuseBroken(definition, packed, broken)
    txn.limitCommit(limit)
    // A value that the migrations have kept names the same parent, so an old orphan does not stop the backfill.
    const previous = { ...row, version }
    await writeRow(txn, target, packed, previous, { ...previous, encoded: encoded(value, details, definition.limits) })
    onRowRewritten(txn, collection)
  } else if (lacking.length > 0) {
    txn.limitCommit(limit)
    for (const gap of await gapsIn(target, packed, row, stored)) txn.put(gapKeyOf(target, gap, packed), packed)
  }
  return row.version === version ? filled : []
}
