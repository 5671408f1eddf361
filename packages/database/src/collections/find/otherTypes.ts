/**
 * An index sorts by type first. If the type of its field has changed without a migration, a range of the index therefore
 * holds all old values or none, whatever they mean. `find` does not use such an index. It compares the rows themselves,
 * and fails at the first one that has the wrong type.
 */
import { indexOf, join, type Range } from "../../format/layout.ts"
import { memoized } from "../../schemas/tree/Schema.ts"
import type { AnyCollection } from "../definitions/Collection.ts"
import { typedField } from "../queries/checkSearchTypes.ts"
import type { Shapes } from "../shapes/shapes.ts"
import type { AccessPath } from "./Source.ts"

/** The first byte of a packed value lies in `[start, end)`. Null is 0. Source: the tuple encoding of FoundationDB. */
const typeCodes = new Map<unknown, readonly [start: number, end: number]>([
  ["string", [0x02, 0x03]],
  ["bigint", [0x0b, 0x1e]],
  ["number", [0x21, 0x22]],
  ["date", [0x21, 0x22]],
  ["boolean", [0x26, 0x28]]
])

/** The one type that the schema states for the first field of each index, by the index's name. */
const statedTypesOf = memoized((_: AnyCollection) => new Map<string | undefined, string | undefined>())

/** The size at which the list of sound indexes is cleared, because a program can create collections at run time. */
const soundMax = 4_096
const soundIndexesOf = memoized((_: Shapes) => new Set<string>())

/**
 * Returns whether the first field of the stored index has a value of another type than the schema states. Once the answer
 * is false, it is not searched again. `count` counts the keys of a range up to a limit.
 */
export const hasOtherTypes = (
  shapes: Shapes,
  definition: AnyCollection,
  { fields: [field = ""], name }: AccessPath,
  storedName: string,
  count: (range: Range, limit: number) => Promise<number>
): false | Promise<boolean> => {
  const types = statedTypesOf(definition)
  if (!types.has(name)) types.set(name, typedField(definition.schema, field)?.stated)
  const codes = typeCodes.get(types.get(name))
  const [sound, id] = [soundIndexesOf(shapes), `${definition.name}\0${storedName}\0${types.get(name)}`]
  if (codes === undefined || sound.has(id)) return false
  const at = (code: number) => join(indexOf(definition.name, storedName), Uint8Array.of(code))
  const others = [
    { start: at(0x01), end: at(codes[0]) },
    { start: at(codes[1]), end: at(0xff) }
  ]
  return Promise.all(others.map((range) => count(range, 1))).then((counts) => {
    if (counts.some((found) => found > 0)) return true
    if (sound.size >= soundMax) sound.clear()
    sound.add(id)
    return false
  })
}
