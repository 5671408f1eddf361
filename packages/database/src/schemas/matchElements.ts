/** Finds the earlier element that each element of an array stands for. */

import { hasParts, leavesNotIn, leavesOf, nameOfLeaf, partAt, printOf } from "./leaves.ts"

export interface Match {
  readonly place: number
  /** Only a certain match passes on fields that the element lacks, because a wrong one could give one user the rights of another. */
  readonly isCertain: boolean
}

/** Elements match if they share a key. If the clue `proves`, that is certain, unless the key fits earlier elements that differ. */
export interface Clue {
  readonly keysOf: (element: unknown) => ReadonlyArray<unknown>
  readonly proves: boolean
}

export const idOf = (value: unknown): string | undefined => {
  const id = partAt(value, "id")
  return id === undefined || id === null ? undefined : printOf(id)
}

export const haveOtherIds = (a: unknown, b: unknown): boolean =>
  idOf(a) !== undefined && idOf(b) !== undefined && idOf(a) !== idOf(b)

export const byContent: Clue = { keysOf: (one) => [printOf(one)], proves: true }
export const byId: Clue = { keysOf: (one) => [idOf(one) ?? []].flat(), proves: true }
export const byLeaves: Clue = { keysOf: (one) => (hasParts(one) ? leavesOf(one) : []), proves: false }

/** Tries the clues in their order. The result is undefined for an element that is new. */
export const matchElements = (
  given: ReadonlyArray<unknown>,
  earlier: ReadonlyArray<unknown>,
  clues: ReadonlyArray<Clue>
): Array<Match | undefined> => {
  const free = new Set(earlier.keys())
  const matches = Array.from(given, (): Match | undefined => undefined)
  for (const { keysOf, proves } of clues) {
    if (free.size === 0 || !matches.includes(undefined)) break
    const holders = new Map<unknown, { readonly places: Array<number>; isCertain: boolean }>()
    for (const place of [...free].reverse()) {
      for (const key of keysOf(earlier[place])) {
        const found = holders.get(key) ?? { places: [], isCertain: proves }
        const [other] = found.places
        if (other !== undefined) found.isCertain &&= printOf(earlier[other]) === printOf(earlier[place])
        found.places.push(place)
        holders.set(key, found)
      }
    }
    const shared = given.flatMap((one, i) =>
      (matches[i] === undefined ? keysOf(one) : []).flatMap((key) => holders.get(key) ?? []).map((by) => ({ i, ...by }))
    )
    // The rarest key says the most.
    for (const { i, isCertain, places } of shared.sort((a, b) => a.places.length - b.places.length)) {
      places.length = places.findLastIndex((place) => free.has(place)) + 1
      const place = places.at(-1)
      if (place === undefined || matches[i] !== undefined || haveOtherIds(given[i], earlier[place])) continue
      matches[i] = { place, isCertain }
      free.delete(place)
    }
  }
  return matches
}

/** Finds the input of each element that a transform has returned, by the fields that it has left alone. It may sort and filter. */
export const matchOutputs = (outputs: Array<unknown>, inputs: Array<unknown>): Array<Match | undefined> => {
  const names = new Set(leavesOf(outputs).map(nameOfLeaf))
  for (const leaf of leavesNotIn(outputs, inputs)) names.delete(nameOfLeaf(leaf))
  const stableIn = (element: unknown) => leavesOf(element).filter((leaf) => names.has(nameOfLeaf(leaf)))
  return matchElements(outputs, inputs, [{ keysOf: (one) => [stableIn(one).sort().join()], proves: true }])
}
