/** Seeded keys and ranges for the model tests. They touch each other, because engines go wrong at exact boundaries. */
import type { KeyRange } from "../Engine.ts"

/** Returns a random integer from 0 up to, but excluding, its argument. */
export type Random = (below: number) => number

export const randomFrom =
  (state: number): Random =>
  (below) => {
    state = (Math.imul(state, 1664525) + 1013904223) >>> 0
    return Math.floor((state / 2 ** 32) * below)
  }

export const pick = <A>(random: Random, items: ReadonlyArray<A>): A => items[random(items.length)]!

/** Returns one of 192 keys. Each key `k` has the neighbours `k + "\0"` and `k + "\0\0"`. */
export const neighbourKey = (random: Random): Uint8Array => Uint8Array.of(1, random(64), ...new Uint8Array(random(3)))

const rangesMax = 4

/**
 * Returns ranges over the ascending `keys`. Either each range begins at the end of the one before, as in a deletion by
 * pages, or each lies within the one before. Most ranges end directly after a key.
 */
export const drawRanges = (random: Random, keys: ReadonlyArray<Uint8Array>): ReadonlyArray<KeyRange> => {
  const ranges: Array<KeyRange> = []
  const isNested = random(3) === 0
  const pageKeysMax = pick(random, [2, 8, keys.length])
  let [from, to] = [random(keys.length), keys.length]
  let start = keys[from]
  while (start !== undefined && from < to && ranges.length < rangesMax) {
    const last = from + random(Math.min(pageKeysMax, to - from))
    const end = (random(4) === 0 ? keys[last + 1] : undefined) ?? Uint8Array.of(...keys[last]!, 0)
    ranges.push({ start, end })
    if (isNested) [from, to] = [from + 1, last + 1]
    else from = last + 1
    start = isNested ? keys[from] : end
  }
  return random(4) === 0 ? ranges.reverse() : ranges
}
