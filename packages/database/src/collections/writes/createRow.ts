/** `create`: inserts a value under the key in its fields, and generates the last of them if it is left out. */
import type { Claim } from "@reefkv/client/internal"
import { packKey, type Range, shown, tuplesWith, unpackKey } from "@reefkv/format"
import { CollectionError, errorIn } from "../../common/errors.ts"
import { takenCopyOf, withBaseOf } from "../../schemas/bases.ts"
import { hasTransforms } from "../../schemas/quickChecks.ts"
import { freshIn } from "../../schemas/rewritten.ts"
import { isFields } from "../../schemas/withDefaults.ts"
import type { PutOptions } from "../contract/Table.ts"
import type { AnyCollection } from "../definitions/Collection.ts"
import { fieldOf, keyInInput } from "../definitions/keyFields.ts"
import { lockLastId, nextId, storeLastId } from "../keys/serialIds.ts"
import { uuidv7 } from "../keys/uuidv7.ts"
import { updatedValue } from "../rows/handedOut.ts"
import { areFinal, finalRows } from "./finalRows.ts"
import { insertRow } from "./insertRow.ts"
import { type KeyedRow, keyedRow } from "./keyedRow.ts"
import type { Body, RowWriter } from "./RowWriter.ts"
import { ttlOf } from "./rowExpiry.ts"

/** One call of `create`. */
interface Creation {
  readonly writer: RowWriter
  readonly fresh: boolean | undefined
  readonly ttlMs: number | undefined
  /** The field of the last key part. */
  readonly field: string
}

const allKeys: Range = tuplesWith(new Uint8Array())

/** The last serial id that each table of a database has generated. */
const lastIds = new WeakMap<RowWriter, number>()

export const createRow = async (
  writer: RowWriter,
  value: unknown,
  options: PutOptions | undefined
): Promise<unknown> => {
  const { definition } = writer
  const { generate, keyFields, name: collection } = definition
  const field = keyFields?.at(-1)
  if (field === undefined) throw errorIn(collection, "create needs a collection with keyFields; use insert(key, value)")
  const ttlMs = ttlOf(collection, options)
  const creation = { writer, field, ttlMs, fresh: freshIn(collection, options) }
  if (generate === undefined || fieldOf(value, field) !== undefined) return createWithKey(creation, value)
  if (!isFields(value)) {
    const problem = `create needs a plain object to add ${field} to, got ${shown(value)}`
    throw new CollectionError("invalid-value", problem, { collection })
  }
  if (generate === "uuidv7") {
    const id = uuidv7()
    return createWithKey(creation, withBaseOf(value, { ...value, [field]: id }), id)
  }
  // The schema can run only when the id is known, and the program may change its value until then.
  const given = takenCopyOf({ ...value }) ?? value
  // The id will lie in this range, so the call keeps its order with the writes of keys that it can get.
  const claim = { start: packKey([(lastIds.get(writer) ?? 0) + 1]), end: allKeys.end, isNewRow: true }
  const [id, output] = await writer.write(claim, async (txn, shape) => {
    const id = await nextId(txn, collection, await lockLastId(txn, collection))
    // A transform may change its input in place, and the transaction may run again.
    const input = withBaseOf(value, { ...(takenCopyOf(given) ?? given), [field]: id })
    const row = await keyedRow(writer, { mode: "insert", fresh: creation.fresh }, input)
    const output = await inserting(creation, row, id)(txn, shape)
    storeLastId(txn, collection, id)
    return [id, output] as const
  })
  lastIds.set(writer, id)
  return output
}

const createWithKey = (creation: Creation, value: unknown, generated?: string): Promise<unknown> => {
  const { fresh, writer } = creation
  const { definition, wait, withSchema } = writer
  const bodyOf = (row: KeyedRow): Body<unknown> =>
    definition.generate === "serial" ? insertingSerial(creation, row) : inserting(creation, row, generated)
  const checking = withSchema(() => keyedRow(writer, { mode: "insert", fresh, wait }, value))
  if (!(checking instanceof Promise)) return writer.write(checking.packed, bodyOf(checking))
  return writer.writeChecked(claimBeforeCheck(definition, value), checking.then(bodyOf))
}

/** A write takes its queue position at the call, when an asynchronous schema has not given the key yet. */
const claimBeforeCheck = (definition: AnyCollection, value: unknown): Claim => {
  const key = hasTransforms(definition.schema) ? undefined : keyInInput(definition, value)
  return key === undefined ? allKeys : packKey(key)
}

/** An id that the program has chosen is not generated later either. */
const insertingSerial =
  (creation: Creation, row: KeyedRow): Body<unknown> =>
  async (txn, shape) => {
    const { keyTypes, name } = creation.writer.definition
    const id = Number(unpackKey(row.packed, keyTypes)[0])
    const lastId = await lockLastId(txn, name)
    const output = await inserting(creation, row)(txn, shape)
    if (id > lastId) storeLastId(txn, name, id)
    return output
  }

const inserting =
  ({ field, ttlMs, writer }: Creation, row: KeyedRow, generated?: string | number): Body<unknown> =>
  async (txn, shape) => {
    const { definition } = writer
    const { encoded, output } = row
    if (generated !== undefined && fieldOf(output, field) !== generated) {
      const problem = `the schema has changed the generated ${field} from ${shown(generated)} to ${shown(fieldOf(output, field))}`
      throw new CollectionError("invalid-value", problem, { collection: definition.name, field })
    }
    const final = areFinal(definition, shape) ? undefined : (await finalRows(writer, txn, shape, [row], "insert"))[0]
    await insertRow(writer, txn, shape, final ?? row, ttlMs)
    return updatedValue(definition, final?.result ?? encoded, output)
  }
