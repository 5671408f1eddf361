/**
 * The new value of an `update`. The function of the program gets the schema's output and returns its input, mostly as
 * `{ ...row, stock: 2 }`. The schema would transform the parts that it has left alone a second time: 500 cents would become 50,000.
 * So these parts keep what is stored, and only the changed ones get the schema's output.
 *
 * A schema can also compute one field from others, and such a field must follow them. It is distinguished from a transformed one by running
 * the schema on the stored value: a computed field stays as it is.
 */

import { copyOf, shownPath } from "@reefkv/format"
import { CollectionError, type CollectionErrorDetails } from "../common/errors.ts"
import { contentOf, isEqual, orElse } from "./compare.ts"
import { mayTransform, type Schema } from "./parts.ts"
import { pathOf, validated } from "./validated.ts"
import { type Fields, isFields, tried } from "./withDefaults.ts"

/** The same part of five values. */
interface Sides {
  readonly stored: unknown
  /** What the schema makes of `stored`, or `unknown`. */
  readonly again: unknown
  /** What the function has returned. */
  readonly given: unknown
  /** What the schema makes of `given`, in two runs. They differ where it uses chance or the time, as a salted hash does. */
  readonly output: unknown
  readonly second: unknown
}

const unknown = Symbol("unknown")

export const updated = async (
  schema: Schema,
  stored: unknown,
  change: (value: never) => unknown,
  details: CollectionErrorDetails
): Promise<unknown> => {
  if (!mayTransform(schema)) return validated(schema, change(stored as never), details, (value) => value)
  const returned = change(copyOf(stored) as never)
  // A transform may change its input in place.
  const input = orElse(() => copyOf(returned), returned)
  const output = await validated(schema, returned, details, (value) => value)
  const first = new Merge()
  first.merge({ stored, again: unknown, given: input, output, second: output })
  if (!first.hasKept) return output

  const again = await outputForStored(schema, stored, input)
  const second = await tried(
    schema,
    orElse(() => copyOf(input), input)
  )
  const sides = { stored, again, given: input, output, second: second?.issues === undefined ? second?.value : output }
  const merge = new Merge()
  const merged = merge.merge(sides)
  if (!merge.hasKept) return output
  if (merge.unclear === undefined) return merged
  const problem = `the schema would compute ${shownPath(merge.unclear) || "the value"} from parts that it has transformed before. Return its input for these parts too`
  throw new CollectionError("invalid-value", problem, details)
}

/** Where a transform has changed the type, the stored value is no input. These parts are taken from `given`. */
const outputForStored = async (schema: Schema, stored: unknown, given: unknown): Promise<unknown> => {
  let result = await tried(schema, copyOf(stored))
  if (result?.issues !== undefined) {
    const input = copyOf(stored)
    for (const path of result.issues.map(pathOf)) {
      const name = path.at(-1)
      const parent = path.slice(0, -1).reduce(partOf, input)
      if (name !== undefined && typeof parent === "object" && parent !== null) {
        Reflect.set(parent, name, path.reduce(partOf, given))
      }
    }
    result = await tried(schema, input)
  }
  return result === undefined || result.issues !== undefined ? unknown : result.value
}

const partOf = (value: unknown, name: unknown): unknown => {
  if (value === unknown) return unknown
  if (value instanceof Map) return value.get(name)
  return typeof value === "object" && value !== null ? Reflect.get(value, name as PropertyKey) : undefined
}

class Merge {
  /** A part keeps its stored value against the schema. */
  hasKept = false
  /** The path of a part that depends on the change, and may depend on a kept part too. */
  unclear: ReadonlyArray<unknown> | undefined
  private readonly path: Array<unknown> = []

  merge(sides: Sides): unknown {
    const { again, given, output, second, stored } = sides
    // With another type, the stored part is from before a change of the schema.
    if (typeof output !== typeof stored || isEqual(output, given) || isEqual(again, stored)) return output
    const isUnchanged = isEqual(given, stored)
    if (!isUnchanged || !isEqual(output, again)) {
      const merged = this.parts(sides)
      if (merged !== undefined) return merged
    }
    if (!isUnchanged && given !== undefined) return output
    if (again === unknown && !isUnchanged) return output
    if (again === unknown || isEqual(output, again) || !isEqual(output, second)) {
      this.hasKept ||= isUnchanged
      return stored
    }
    this.unclear ??= [...this.path]
    return output
  }

  /** Undefined if the values have no parts, or not the same kind of them. */
  private parts(sides: Sides): unknown {
    const { given, output, stored } = sides
    const all = [stored, given, output]
    if (all.every(isFields)) {
      return Object.fromEntries(Object.keys(output as Fields).map((name) => [name, this.part(sides, name, name)]))
    }
    if (all.every((one) => one instanceof Map)) {
      return new Map(Array.from((output as Map<unknown, unknown>).keys(), (key) => [key, this.part(sides, key, key)]))
    }
    if (all.every(Array.isArray)) return this.elements(sides)
    if (!all.every((one) => one instanceof Set)) return undefined
    const arrays = Object.entries(sides).map(([side, set]) => [side, set instanceof Set ? [...set] : set])
    const elements = this.elements(Object.fromEntries(arrays))
    return elements && new Set(elements)
  }

  private part({ again, given, output, second, stored }: Sides, name: unknown, storedName: unknown): unknown {
    this.path.push(name)
    const merged = this.merge({
      stored: partOf(stored, storedName),
      again: partOf(again, storedName),
      given: partOf(given, name),
      output: partOf(output, name),
      second: partOf(second, name)
    })
    this.path.pop()
    return merged
  }

  private elements(sides: Sides): Array<unknown> | undefined {
    const { given, output, stored } = sides as Record<keyof Sides, Array<unknown>>
    const origins = originsOf(given, stored)
    if (given.length === output.length) {
      return origins.map((origin, i) => (origin === undefined ? output[i] : this.part(sides, i, origin)))
    }
    if (origins.every((origin) => origin === undefined) || isEqual(given, stored)) return undefined
    // The schema adds or removes elements, so the kept ones cannot be found in its output.
    this.hasKept = true
    this.unclear ??= [...this.path]
    return output
  }
}

/** How far from its own place the origin of a changed element is looked for. */
const nearMax = 32

/** For each element its place in the stored array, which the program may have sorted, filtered or extended. Undefined: it is new. */
const originsOf = (given: ReadonlyArray<unknown>, stored: ReadonlyArray<unknown>): Array<number | undefined> => {
  const places = Map.groupBy([...stored.keys()].reverse(), (i) => contentOf(stored[i]))
  const equal = Array.from(given, (element) => places.get(contentOf(element))?.pop())
  const left = [...places.values()].flat().sort((a, b) => a - b)
  let changed = 0
  return equal.map((place, i) => {
    const element = given[i]
    if (place !== undefined || typeof element !== "object" || element === null) return place
    const own = Math.min(changed++, left.length - 1)
    const near = [...left.slice(own, own + nearMax), ...left.slice(Math.max(0, own - nearMax), own)]
    const fields = Object.entries(element)
    const scores = near.map((j) => fields.filter(([name, part]) => isEqual(part, partOf(stored[j], name))).length)
    return near[scores.indexOf(Math.max(...scores))]
  })
}
