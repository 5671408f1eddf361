/** The rules that `create` and `createMany` share. */

import { CollectionError, errorIn } from "../../errors/errors.ts"
import { packKey } from "../../format/key.ts"
import { type Range, tuplesWith } from "../../format/layout.ts"
import { shown } from "../../format/shown.ts"
import { type Fields, isFields } from "../../schemas/structure/Fields.ts"
import { mayTransform } from "../../schemas/structure/parts.ts"
import { freshIn } from "../../schemas/unknownFields/rewritten.ts"
import type { PutOptions } from "../contract/Table.ts"
import type { AnyCollection } from "../definitions/Collection.ts"
import { fieldOf, keyInInput } from "../definitions/keyFields.ts"
import { ttlOf } from "./rowExpiry.ts"
import type { TableWriter } from "./TableWriter.ts"
import type { NewRows } from "./WriteAccess.ts"

/** What a table remembers of its serial ids. Only `claimOfNewIds` reads it; the ids themselves come from the store. */
export interface GeneratedIds {
  /** The last serial id that the table has generated, or 0. */
  lastId: number
}

/** One call of `create` or `createMany`. */
export interface Creation {
  readonly call: "create" | "createMany"
  readonly writer: TableWriter
  readonly ids: GeneratedIds
  readonly fresh: boolean | undefined
  readonly ttlMs: number | undefined
  /** The field of the last key part. */
  readonly field: string
}

export const creationOf = (
  call: Creation["call"],
  writer: TableWriter,
  ids: GeneratedIds,
  options: PutOptions | undefined
): Creation => {
  const { keyFields, name: collection } = writer.definition
  const field = keyFields?.at(-1)
  if (field === undefined) {
    const other = call === "create" ? "insert(key, value)" : "insertMany with [key, value] pairs"
    throw errorIn(collection, `${call} needs a collection with keyFields; use ${other}`)
  }
  return { call, writer, ids, field, ttlMs: ttlOf(collection, options), fresh: freshIn(collection, options) }
}

/**
 * Returns whether the value needs a generated id. Throws CollectionError if it does, but is not an object that can hold
 * the id.
 */
export const needsId = ({ call, field, writer: { definition } }: Creation, value: unknown): value is Fields => {
  if (definition.generate === undefined || fieldOf(value, field) !== undefined) return false
  if (isFields(value)) return true
  const problem = `${call} needs a plain object to add ${field} to, got ${shown(value)}`
  throw new CollectionError("invalid-value", problem, { collection: definition.name })
}

export const checkIdKept = ({ field, writer }: Creation, output: unknown, generated?: string | number): void => {
  if (generated === undefined || fieldOf(output, field) === generated) return
  const problem = `the schema has changed the generated ${field} from ${shown(generated)} to ${shown(fieldOf(output, field))}`
  throw new CollectionError("invalid-value", problem, { collection: writer.definition.name, field })
}

export const allKeys: Range = tuplesWith(new Uint8Array())

/**
 * Returns the write queue claim for new serial ids. All new ids will lie in this range, so the call is ordered with
 * other writes of any key that it may generate.
 */
export const claimOfNewIds = ({ lastId }: GeneratedIds): NewRows => ({
  start: packKey([lastId + 1]),
  end: allKeys.end,
  created: []
})

/**
 * Returns the encoded key that the input will have, or undefined if only the schema can determine it. A write needs the
 * key at its call to take its queue position, before an asynchronous schema has finished.
 */
export const keyBeforeCheck = (definition: AnyCollection, value: unknown): Uint8Array | undefined => {
  const key = mayTransform(definition.schema) ? undefined : keyInInput(definition, value)
  return key && packKey(key)
}
