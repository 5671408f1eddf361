/** Chooses between the stored value and the schema's output for each part of a changed row; see transformedOnce.ts. */

import { contentOf, isEqual } from "./compare.ts"
import { hasParts, type Leaf, leavesOf, nameOfLeaf, objectsIn, partsOf } from "./leaves.ts"
import { haveOtherIds, matchElements, matchOutputs } from "./matchElements.ts"
import type { Path } from "./validated.ts"
import { type Fields, isFields } from "./withDefaults.ts"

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

export const unknown = Symbol("unknown")

export const partOf = (value: unknown, name: unknown): unknown => {
  if (value === unknown) return unknown
  if (value instanceof Map) return value.get(name)
  return typeof value === "object" && value !== null ? Reflect.get(value, name as PropertyKey) : undefined
}

type Earlier = Pick<Sides, "stored" | "again">

/** How many stored objects with one value are considered as the origin of an object in another place. */
const lookalikesMax = 16

export class Merge {
  readonly value: unknown
  kept: Path | undefined
  /** The path of a part that depends on the change, and may depend on a kept part too. */
  unclear: Path | undefined
  /** The path of an object that may be new, or a spread of a stored one which is still there. */
  copied: Path | undefined
  private readonly path: Array<unknown> = []
  private readonly whole: Sides
  private readonly mayReorder: boolean
  private readonly isRenewed: (output: unknown) => boolean
  private readonly fresh: ReadonlyArray<unknown>
  private objects: ReturnType<typeof indexObjects> | undefined

  /** `isRenewed` is true of an output that replaces even a part that was passed on. So does that of the fields in `fresh`. */
  constructor(
    whole: Sides,
    mayReorder: boolean,
    isRenewed: (output: unknown) => boolean,
    fresh: ReadonlyArray<string>
  ) {
    this.fresh = fresh
    this.isRenewed = isRenewed
    this.whole = whole
    this.mayReorder = mayReorder
    this.value = this.merge(whole)
  }

  private merge(atPlace: Sides): unknown {
    const { given, output, second } = atPlace
    if (this.fresh.includes(this.path[0]) || isEqual(output, given) || this.isRenewed(output)) return output
    const sides = { ...atPlace, ...this.movedFrom(atPlace) }
    const { again, stored } = sides
    const isUnchanged = isEqual(given, stored)
    if (!isUnchanged || !isEqual(output, again) || this.hasRenewed(output)) {
      const merged = this.parts(sides)
      if (merged !== undefined) return merged
    }
    // With another type, the stored part is from before a change of the schema.
    if (typeof output !== typeof stored || isEqual(again, stored)) return output
    if (!isUnchanged && (given !== undefined || again === unknown)) return output
    if (again === unknown || isEqual(output, again) || !isEqual(output, second)) {
      if (isUnchanged) this.kept ??= [...this.path]
      return stored
    }
    this.unclear ??= [...this.path]
    return output
  }

  private hasRenewed(output: unknown): boolean {
    for (const one of objectsIn(output)) if (partsOf(one).some(this.isRenewed)) return true
    return false
  }

  /** The stored object that the program has moved or copied here from another place of the row. */
  private movedFrom({ given, output, stored }: Sides): Earlier | undefined {
    if (!isFields(given) || this.path.length === 0 || isEqual(given, stored)) return undefined
    this.objects ??= indexObjects(this.whole)
    const { byContent, byLeaf, givenContents } = this.objects
    const equal = byContent.get(contentOf(given))
    if (equal !== undefined || isFields(stored)) return equal
    const isTransformed = transformedIn(given, output)
    const own = leavesOf(given)
    const others = new Set(own.filter((leaf) => !isTransformed(leaf)))
    // One equal value can be chance. A spread also brings along a value that is not transformed.
    const alike = [...new Set(own.filter(isTransformed).flatMap((leaf) => byLeaf.get(leaf) ?? []))].filter(
      (one) => !isEqual(one.again, one.stored) && leavesOf(one.stored).some((leaf) => others.has(leaf))
    )
    const moved = alike.find((one) => !givenContents.has(contentOf(one.stored)) && !haveOtherIds(given, one.stored))
    const isCopy = (one: Earlier) =>
      Object.entries(given).some(
        ([name, part]) => isEqual(part, partOf(one.stored, name)) && !isEqual(part, partOf(output, name))
      )
    if (moved === undefined && alike.some(isCopy)) this.copied = this.kept = [...this.path]
    return moved
  }

  /** Undefined if the values have no parts, or not the same kind of them. */
  private parts(sides: Sides): unknown {
    const { given, output, stored } = sides
    // A new part can hold objects that were stored elsewhere. Only a value that cannot be stored has no content, as with a cycle.
    const all =
      (stored === undefined || stored === null) && contentOf(given) !== "" ? [given, output] : [stored, given, output]
    if (all.every(isFields)) {
      return Object.fromEntries(Object.keys(output as Fields).map((name) => [name, this.part(sides, name)]))
    }
    if (all.every((one) => one instanceof Map)) {
      return new Map(Array.from((output as Map<unknown, unknown>).keys(), (key) => [key, this.part(sides, key)]))
    }
    if (all.every(Array.isArray)) return this.elements(sides)
    if (!all.every((one) => one instanceof Set)) return undefined
    const arrays = Object.entries(sides).map(([side, set]) => [side, set instanceof Set ? [...set] : set])
    const elements = this.elements(Object.fromEntries(arrays))
    return elements && new Set(elements)
  }

  private part(
    { again, given, output, second, stored }: Sides,
    name: unknown,
    givenName = name,
    storedName = name
  ): unknown {
    this.path.push(givenName)
    const merged = this.merge({
      stored: partOf(stored, storedName),
      again: partOf(again, storedName),
      given: partOf(given, givenName),
      output: partOf(output, name),
      second: partOf(second, name)
    })
    this.path.pop()
    return merged
  }

  private elements(sides: Sides): Array<unknown> | undefined {
    const [given, output, stored] = [partsOf(sides.given), partsOf(sides.output), partsOf(sides.stored)]
    const isTransformed = transformedIn(given, output)
    // A match need not be certain here, because an element keeps only the values that it carries itself.
    const origins = matchElements(given, stored, { marksOf: (one) => leavesOf(one).filter(isTransformed) })
    const inputs = this.mayReorder ? matchOutputs(output, given) : undefined
    if (given.length === output.length || inputs?.every((match) => match?.isCertain) === true) {
      return output.map((_, i) => {
        const place = inputs?.[i]?.place ?? i
        const [kept, unclear] = [this.kept, this.unclear]
        const merged = this.part(sides, i, place, origins[place]?.place ?? stored.length)
        // The schema has moved an element that cannot be recognised, so its output must not count as fresh.
        if (this.unclear !== unclear && inputs?.[i]?.isCertain === false) this.kept = kept ?? this.unclear
        return merged
      })
    }
    if (origins.every((origin) => origin === undefined) || isEqual(given, stored) || isEqual(sides.again, stored))
      return undefined
    // The schema adds or removes elements, so the kept ones cannot be found in its output.
    this.unclear ??= [...this.path]
    this.kept ??= this.unclear
    return output
  }
}

/** Tells whether a leaf is in a field that the schema has changed on the way from `given` to `output`. */
const transformedIn = (given: unknown, output: unknown): ((leaf: Leaf) => boolean) => {
  const after = new Set(leavesOf(output))
  const names = new Set(leavesOf(given).flatMap((leaf) => (after.has(leaf) ? [] : [nameOfLeaf(leaf)])))
  return (leaf) => names.has(nameOfLeaf(leaf))
}

const indexObjects = (whole: Sides) => {
  const byContent = new Map<string, Earlier>()
  const byLeaf = new Map<Leaf, Array<Earlier>>()
  const visit = (parent: Earlier): void => {
    const names = isFields(parent.stored) ? Object.keys(parent.stored) : undefined
    const agains = partsOf(parent.again)
    for (const [i, stored] of partsOf(parent.stored).entries()) {
      if (!hasParts(stored)) continue
      const one = {
        stored,
        again: names !== undefined || parent.again === unknown ? partOf(parent.again, names?.[i]) : agains[i]
      }
      visit(one)
      if (!isFields(stored)) continue
      byContent.set(contentOf(stored), one)
      for (const leaf of leavesOf(stored)) {
        const holders = byLeaf.get(leaf) ?? []
        if (holders.length < lookalikesMax) byLeaf.set(leaf, [...holders, one])
      }
    }
  }
  visit(whole)
  return { byContent, byLeaf, givenContents: new Set(Array.from(objectsIn(whole.given), contentOf)) }
}
