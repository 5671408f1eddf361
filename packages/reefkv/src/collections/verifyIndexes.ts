/** `db.checkIndexes`: the check that `ctl` has too, and that of the values which only the definition gives a row. */
import type { KvTransaction } from "@reefkv/client/facade"
import {
  decodeValue,
  gapsOf,
  isLiteralInShape,
  join,
  pathOf,
  plainNameOf,
  type Row,
  rowsOf,
  unpackKey
} from "@reefkv/format/internal"
import { compareIndexes, type IndexFault, type IndexReport } from "@reefkv/format/internal/browse"
import { equalBytes } from "@reefkv/wire"
import { CollectionError } from "../common/errors.ts"
import { refuseWhileRestoring } from "../common/isRestoring.ts"
import type { Added } from "../schemas/withDefaults.ts"
import { type AnyCollection, needsOf, searchedIn } from "./fitShape.ts"
import { areSameEntries, entriesOf } from "./indexEntries.ts"
import { generatedIn, valueToStore } from "./readValue.ts"
import { refreshRow } from "./refreshRow.ts"
import type { ShapeWork } from "./ShapeWork.ts"
import { readShape, type StoredShape } from "./storedShape.ts"

type Finding = Pick<IndexFault, "field" | "type">

const findingsIn = async (
  txn: KvTransaction,
  definition: AnyCollection,
  shape: StoredShape,
  packed: Uint8Array,
  row: Row
): Promise<ReadonlyArray<Finding>> => {
  const { migrations, name: collection } = definition
  const key = join(rowsOf(collection), packed)
  const added: Added = []
  const value = await valueToStore(definition, row, key, added)
  if (added.length === 0 && row.version === migrations.length) return []
  const path = await generatedIn(definition, row, key, value, added)
  if (path !== undefined) return [{ type: "generated", field: pathOf(path, path.length) }]
  const stored = decodeValue(row.encoded)
  const findings: Array<Finding> = []
  for (const need of await needsOf(definition)) {
    const { defaults, field, unique } = need
    if (searchedIn(shape, definition, need) !== field) continue
    const index = { field, isUnique: shape.unique.includes(field), isLiteral: isLiteralInShape(shape, field) }
    const entries = entriesOf(collection, index, value, packed)
    if (areSameEntries(entriesOf(collection, index, stored, packed), entries)) continue
    // A search finds a listed row, but the check of uniqueness does not.
    const gaps = unique ? [] : await txn.getMany(defaults.map((own) => join(gapsOf(collection, own.field), packed)))
    if (gaps.some((gap) => gap !== undefined)) continue
    const isTaken = (await txn.getMany([...entries])).some((holder) => holder && !equalBytes(holder, packed))
    findings.push({ type: isTaken ? "duplicate" : "missing", field: plainNameOf(field) })
  }
  return findings
}

export const verifyIndexes = async (
  { shapes, store }: ShapeWork,
  definition: AnyCollection,
  repair: boolean
): Promise<IndexReport> => {
  const { keyTypes, name: collection } = definition
  await shapes.check(definition)
  await refuseWhileRestoring(store, collection)
  const shapesByPage = new WeakMap<KvTransaction, StoredShape>()
  const checkAsRead = async (txn: KvTransaction, packed: Uint8Array, row: Row): Promise<ReadonlyArray<IndexFault>> => {
    const shape = shapesByPage.get(txn) ?? (await readShape(txn, collection))
    if (shape === undefined) return []
    shapesByPage.set(txn, shape)
    try {
      const findings = await findingsIn(txn, definition, shape, packed, row)
      if (repair && findings.length > 0) await refreshRow(txn, shapes, definition, packed, row)
      return findings.map((finding) => ({ ...finding, key: unpackKey(packed, keyTypes), isRepaired: repair }))
    } catch (error) {
      if (!(error instanceof CollectionError) || error.reason === "other-shape") throw error
      const type = error.reason === "taken" ? "duplicate" : "invalid"
      return [{ type, key: unpackKey(packed, keyTypes), field: error.field, isRepaired: false }]
    }
  }
  const { undecided: _, ...report } = await compareIndexes(store.transaction, collection, { repair, checkAsRead })
  return report
}
