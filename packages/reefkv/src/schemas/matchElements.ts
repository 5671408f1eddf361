/**
 * Decides which earlier element each element of an array was made from. An element inherits the fields that it lacks only
 * from a certain match, because a wrong one could give one user the rights of another.
 */

import { contentOf } from "./compare.ts"
import { hasParts, type Leaf, leavesOf, nameOfLeaf } from "./leaves.ts"
import { isFields } from "./withDefaults.ts"

export interface Match {
  readonly place: number
  /** False if the two elements only have some values in common. */
  readonly isCertain: boolean
}

interface Evidence {
  /** The earlier element that this very object was. */
  readonly originalOf?: (element: unknown) => unknown
  /** The parts that a spread carries along, and that the program would not write itself. */
  readonly marksOf?: (element: unknown, index: number) => ReadonlyArray<Leaf>
  /** The element without the fields that the program does not know. */
  readonly knownOf?: (element: unknown, index: number) => unknown
}

export const idOf = (value: unknown): string | undefined =>
  isFields(value) && value["id"] !== undefined && value["id"] !== null ? contentOf(value["id"]) : undefined

/** True if both are objects with an `id`, and the two differ. */
export const haveOtherIds = (a: unknown, b: unknown): boolean =>
  idOf(a) !== undefined && idOf(b) !== undefined && idOf(a) !== idOf(b)

/** How many of the elements that share one value are compared, so that a long array takes linear time. */
const candidatesMax = 16

type Keys = (element: unknown, index: number) => ReadonlyArray<string>

/** Undefined for an element that is new. */
export const matchElements = (
  given: ReadonlyArray<unknown>,
  earlier: ReadonlyArray<unknown>,
  { knownOf, marksOf, originalOf }: Evidence = {}
): Array<Match | undefined> => {
  const free = new Set(earlier.keys())
  const placeOf = new Map(earlier.map((one, place) => [one, place]))
  const matches = Array.from(given, (element): Match | undefined => {
    const original = originalOf?.(element)
    const place = original === undefined ? undefined : placeOf.get(original)
    if (place === undefined) return undefined
    free.delete(place)
    return { place, isCertain: true }
  })
  const leaves: Array<Array<Leaf>> = []

  /** Matches elements that share a key. If `proves`, a key is proof, unless it fits earlier elements that differ. */
  const matchBy = (keysOf: Keys, proves: boolean): void => {
    if (free.size === 0 || !matches.includes(undefined)) return
    const holders = new Map<string, Set<number>>()
    const contents = new Map<string, Set<string>>()
    for (const place of free) {
      for (const key of keysOf(earlier[place], place)) {
        holders.set(key, (holders.get(key) ?? new Set<number>()).add(place))
        if (proves) contents.set(key, (contents.get(key) ?? new Set<string>()).add(contentOf(earlier[place])))
      }
    }
    // The pairs with the most values in common are taken first. The second round serves elements whose choice was taken.
    const choose = (i: number) => {
      const keys = matches[i] === undefined ? keysOf(given[i], i) : []
      const own = new Set(keys.length > 0 ? leavesOf(given[i]) : [])
      let best: (Match & { readonly i: number; readonly shared: number }) | undefined
      const compared = new Set<number>()
      for (const key of keys) {
        const isCertain = contents.get(key)?.size === 1
        let left = isCertain ? 1 : candidatesMax
        for (const place of holders.get(key) ?? []) {
          if (!free.has(place)) holders.get(key)?.delete(place)
          else if (left-- === 0) break
          else if (!compared.has(place) && !haveOtherIds(given[i], earlier[place])) {
            compared.add(place)
            leaves[place] ??= leavesOf(earlier[place])
            const shared = leaves[place].filter((leaf) => own.has(leaf)).length
            if (best === undefined || shared > best.shared) best = { i, place, isCertain, shared }
          }
        }
      }
      return best
    }
    const choices = [...given.keys()].flatMap((i) => choose(i) ?? []).sort((a, b) => b.shared - a.shared)
    for (const first of choices) {
      const match = free.has(first.place) ? first : choose(first.i)
      if (match === undefined) continue
      matches[match.i] = match
      free.delete(match.place)
    }
  }

  matchBy((one) => [contentOf(one)], true)
  matchBy((one) => [idOf(one) ?? []].flat(), true)
  if (marksOf !== undefined) {
    matchBy((one, i) => [marksOf(one, i).toSorted().join()].filter((all) => all !== ""), false)
    matchBy(marksOf, false)
  }
  if (knownOf !== undefined) matchBy((one, i) => [contentOf(knownOf(one, i))], true)
  matchBy((one) => (hasParts(one) ? leavesOf(one) : []), false)
  return matches
}

/** Finds the input of each element that a schema has returned, if a transform of the schema can sort and filter them. */
export const matchOutputs = (
  outputs: ReadonlyArray<unknown>,
  inputs: ReadonlyArray<unknown>
): Array<Match | undefined> => {
  // Only the fields that the schema has left alone can identify an element.
  const before = new Set(leavesOf(inputs))
  const after = leavesOf(outputs)
  const names = new Set(after.map(nameOfLeaf))
  for (const leaf of after) if (!before.has(leaf)) names.delete(nameOfLeaf(leaf))
  const stable = (element: unknown) =>
    leavesOf(element)
      .filter((leaf) => names.has(nameOfLeaf(leaf)))
      .sort()
  const keys = inputs.map((one) => stable(one).join())
  const contents = new Map<string | undefined, Set<string>>()
  for (const [i, key] of keys.entries()) contents.set(key, (contents.get(key) ?? new Set()).add(contentOf(inputs[i])))
  return matchElements(
    outputs.map((one) => stable(one).join()),
    keys
  ).map((match) => match && { place: match.place, isCertain: contents.get(keys[match.place])?.size === 1 })
}
