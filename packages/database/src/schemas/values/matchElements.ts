/** Matches each element of an array with the corresponding element of an earlier version of the array. */

import { hasParts, leavesOf, nameOfLeaf, partAt, printOf } from "./leaves.ts"

export interface Match {
  readonly index: number
  /**
   * True if the match is certain. Only then does the element inherit the stored fields that it lacks, because a wrong
   * match could give one user the rights of another.
   */
  readonly isCertain: boolean
}

/**
 * One way to match elements: two elements match if `keysOf` gives them a common key. If `proves` is true, such a match
 * is certain, unless several different earlier elements have that key.
 */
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

/** Returns the match of each given element, or undefined for a new element. The clues are tried in their order. */
export const matchElements = (
  given: ReadonlyArray<unknown>,
  earlier: ReadonlyArray<unknown>,
  clues: ReadonlyArray<Clue>
): Array<Match | undefined> => {
  const free = new Set(earlier.keys())
  const matches = Array.from(given, (): Match | undefined => undefined)
  for (const { keysOf, proves } of clues) {
    if (free.size === 0 || !matches.includes(undefined)) break
    const holders = new Map<unknown, { readonly indexes: Array<number>; isCertain: boolean }>()
    for (const index of [...free].reverse()) {
      for (const key of keysOf(earlier[index])) {
        const found = holders.get(key) ?? { indexes: [], isCertain: proves }
        const [other] = found.indexes
        if (other !== undefined) found.isCertain &&= printOf(earlier[other]) === printOf(earlier[index])
        found.indexes.push(index)
        holders.set(key, found)
      }
    }
    const shared = given.flatMap((one, i) =>
      (matches[i] === undefined ? keysOf(one) : []).flatMap((key) => holders.get(key) ?? []).map((by) => ({ i, ...by }))
    )
    // Match by the rarest keys first, because they are the most reliable.
    for (const { i, isCertain, indexes } of shared.sort((a, b) => a.indexes.length - b.indexes.length)) {
      indexes.length = indexes.findLastIndex((index) => free.has(index)) + 1
      const index = indexes.at(-1)
      if (index === undefined || matches[i] !== undefined || haveOtherIds(given[i], earlier[index])) continue
      matches[i] = { index, isCertain }
      free.delete(index)
    }
  }
  return matches
}

/**
 * Matches each element that a transform has returned with its input element, by the fields that the transform has not
 * changed. Positions cannot be used, because the transform may sort and filter.
 */
export const matchOutputs = (outputs: Array<unknown>, inputs: Array<unknown>): Array<Match | undefined> => {
  const names = new Set(leavesOf(outputs).map(nameOfLeaf))
  const given = new Set(leavesOf(inputs))
  for (const leaf of leavesOf(outputs)) if (!given.has(leaf)) names.delete(nameOfLeaf(leaf))
  const stableIn = (element: unknown) => leavesOf(element).filter((leaf) => names.has(nameOfLeaf(leaf)))
  return matchElements(outputs, inputs, [{ keysOf: (one) => [stableIn(one).sort().join()], proves: true }])
}
