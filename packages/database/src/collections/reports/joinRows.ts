/** Implements `join` of a table. */
import { checkOptions } from "@reefkv/client"
import { CollectionError, errorIn } from "../../errors/errors.ts"
import { fieldOf } from "../../format/indexPaths.ts"
import { type Key, problemOf } from "../../format/key.ts"
import { shown } from "../../format/shown.ts"
import { isFields } from "../../schemas/structure/Fields.ts"
import { TimeSlices } from "../../time/TimeSlices.ts"
import type { AnyCollection } from "../definitions/Collection.ts"
import { idOf, typeNameOf } from "../ordering/order.ts"

/** Returns the key that the row holds in `fields`, or undefined if a part of it is null or missing. */
const keyIn = (definition: AnyCollection, fields: ReadonlyArray<string>, row: unknown, at: number): Key | undefined => {
  const { keyTypes, name: collection } = definition
  if (!isFields(row)) {
    const advice = Array.isArray(row) ? ". Pass the values() of a list, not its toArray()" : ""
    throw errorIn(
      collection,
      `join needs an array of objects, but element ${at} is of type ${typeNameOf(row)}${advice}`
    )
  }
  const key: ReadonlyArray<unknown> = fields.map((field) => fieldOf(row, field) ?? null)
  for (let i = 0; i < key.length; i++) {
    const problem = key[i] === null ? undefined : problemOf(key[i], keyTypes[i])
    if (problem === undefined) continue
    throw new CollectionError("invalid-key", `join: ${shown(fields[i])} of element ${at}: ${problem}`, { collection })
  }
  return key.includes(null) ? undefined : (key as Key)
}

/**
 * Joins the rows. `getMany` is called before the first `await`, so that the read keeps its position among the calls of
 * a transaction.
 */
export const joinRows = async (
  definition: AnyCollection,
  getMany: (keys: ReadonlyArray<Key>) => Promise<ReadonlyArray<unknown>>,
  given: unknown,
  options: { readonly on: unknown; readonly as: unknown }
): Promise<Array<object>> => {
  const { keyTypes, name: collection } = definition
  if (!Array.isArray(given)) throw errorIn(collection, `join needs an array of objects, got ${typeNameOf(given)}`)
  checkOptions(`${collection}: join`, options, ["as", "on"])
  const { as, on } = options
  const fields: ReadonlyArray<unknown> = Array.isArray(on) ? Array.from(on) : [on]
  if (fields.length !== keyTypes.length || !fields.every((field) => typeof field === "string")) {
    throw errorIn(
      collection,
      `join: on must name a field for each part of the key [${keyTypes.join(", ")}], got ${shown(on)}`
    )
  }
  if (typeof as !== "string") throw errorIn(collection, `join: as must be the name of the new field, got ${shown(as)}`)

  const rows: ReadonlyArray<object> = Array.from(given)
  const keys: Array<Key> = []
  const placesById = new Map<unknown, number>()
  const places = rows.map((row, at) => {
    const key = keyIn(definition, fields, row, at)
    if (key === undefined) return undefined
    const id = idOf(key)
    if (!placesById.has(id)) placesById.set(id, keys.push(key) - 1)
    return placesById.get(id)
  })
  const values = await getMany(keys)
  const slices = new TimeSlices()
  const joined: Array<object> = []
  for (const [at, place] of places.entries()) {
    const yielding = slices.before(1)
    if (yielding !== undefined) await yielding
    // Use a computed property name, which creates an own property even if `as` is `__proto__`. An assignment would set
    // the prototype.
    joined.push({ ...rows[at], [as]: place === undefined ? undefined : values[place] })
  }
  return joined
}
