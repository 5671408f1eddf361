/** `createMany`: gives the values the ids that a loop over `create` would, and inserts them in one transaction. */
import type { Claim } from "@reefkv/client/internal"
import { unpackKey } from "@reefkv/format"
import { takenCopyOf, withBaseOf } from "../../schemas/bases.ts"
import { isUnchecked } from "../../schemas/parts.ts"
import { hasTransforms } from "../../schemas/quickChecks.ts"
import { type Fields, isFields } from "../../schemas/withDefaults.ts"
import { highestId, idAfter, lockLastId, storeLastId } from "../keys/serialIds.ts"
import { uuidv7Source } from "../keys/uuidv7.ts"
import { CreatedRows } from "./CreatedRows.ts"
import { allKeys, type Creation, claimOfNewIds, keyBeforeCheck, lastIds, needsId } from "./creation.ts"
import { insertAbsentRows, insertRows } from "./insertRow.ts"
import type { Body } from "./RowWriter.ts"

type Values = Array<unknown>

/** May change the array `inputs`, but none of its values. */
export const createRows = (creation: Creation, inputs: Values): Promise<Values> => {
  const { field, writer } = creation
  const { definition } = writer
  const isSerial = definition.generate === "serial" && inputs.length > 0
  const keyed = new CreatedRows(creation, inputs.length)
  const withoutId = new Map<number, Fields>()
  const nextUuid = uuidv7Source(inputs.length)
  const check = (index: number): void | Promise<void> => {
    const value = inputs[index]
    if (!needsId(creation, value)) return keyed.check(index, value)
    // The schema can run only when the id is known, and the program may change its value until then.
    if (isSerial) return void withoutId.set(index, copyOfInput(value))
    const id = nextUuid()
    inputs[index] = withId(value, field, id)
    return keyed.check(index, inputs[index], id)
  }
  const checking = writer.withSchema(() => keyed.fill(check))

  const claim = (): Claim => {
    if (withoutId.size > 0) return withoutId.size === inputs.length ? claimOfNewIds(writer) : allKeys
    if (checking === undefined) return () => keyed.rows.keys()
    const keys = inputs.map((input) => keyBeforeCheck(definition, input))
    return keys.every((key) => key !== undefined) ? () => keys : allKeys
  }
  const write = <A>(body: Body<A>): Promise<A> => {
    if (checking === undefined) return writer.write(claim(), body)
    const checked = writer.wait(checking, inputs.length).then(() => body)
    return writer.writeChecked(claim(), checked)
  }
  if (!isSerial) return write((txn, shape) => keyed.insert(txn, shape))
  return write(insertingSerial(creation, keyed, withoutId)).then(({ lastId, values }) => {
    lastIds.set(writer, lastId)
    return values
  })
}

const withId = (value: Fields, field: string, id: string | number): Fields =>
  withBaseOf(value, { ...value, [field]: id })

/** Most rows are flat, and need no deep copy. */
const copyOfInput = (value: Fields): Fields => {
  const copy = withBaseOf(value, { ...value })
  for (const name in copy) if (typeof copy[name] === "object") return takenCopyOf(copy) ?? copy
  return copy
}

/** A generator may reuse its object for the next row. */
export const asYielded = (value: unknown): unknown => (isFields(value) ? copyOfInput(value) : value)

/** `keyed` has the rows with ids of their own, and `withoutId` has the other inputs by their indexes. */
const insertingSerial =
  (
    creation: Creation,
    keyed: CreatedRows,
    withoutId: ReadonlyMap<number, Fields>
  ): Body<{ lastId: number; values: Values }> =>
  async (txn, shape) => {
    const { keyTypes, name, schema } = creation.writer.definition
    const { length } = keyed.rows
    // A transform may change its input in place, and the transaction may run again.
    const needsCopies = !isUnchecked(schema) && hasTransforms(schema)
    const storedId = await lockLastId(txn, name)
    let lastId = withoutId.size === 0 ? storedId : await highestId(txn, name, storedId)
    txn.allowTimeFor(withoutId.size, 0)
    const all = new CreatedRows(creation, length)
    await all.fill((index) => {
      const value = withoutId.get(index)
      if (value === undefined) {
        // An id that the program has chosen is not generated later.
        const { packed } = all.copy(index, keyed)
        lastId = Math.max(lastId, Math.floor(Number(unpackKey(packed, keyTypes)[0])))
        return
      }
      lastId = idAfter(name, lastId)
      const input = needsCopies ? copyOfInput(value) : value
      return all.check(index, withId(input, creation.field, lastId), lastId)
    })
    // The scan for the highest id has found no row at any generated id.
    const values = await all.insert(txn, shape, withoutId.size === length ? insertAbsentRows : insertRows)
    if (lastId > storedId) storeLastId(txn, name, lastId)
    return { lastId, values }
  }
