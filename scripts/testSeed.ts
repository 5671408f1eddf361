/** The seeds of random tests: fixed ones, unless `REEFKV_SEED` gives a new one, as `bun run hunt` does. */

/** Zero is refused because a multiplicative generator never leaves it. An empty variable counts as not set. */
export const parseSeed = (text: string | undefined): number | undefined => {
  if (text === undefined || text === "") return undefined
  if (/^\d{1,9}$/.test(text) && Number(text) > 0) return Number(text)
  throw new RangeError(`REEFKV_SEED must be an integer from 1 to 999999999, got ${JSON.stringify(text)}`)
}

export const newSeed: number | undefined = parseSeed(process.env["REEFKV_SEED"])

/** The seed for a test's own generator. Properties of fast-check need none: seed.ts sets theirs. */
export const seedOr = (fixed: number): number => newSeed ?? fixed

/** Consecutive seeds, from 1 or from the new seed. A slow test can run fewer of the fixed ones. */
export const seedRange = (count: number, { fixed = count } = {}): Array<number> =>
  Array.from({ length: newSeed === undefined ? fixed : count }, (_, i) => seedOr(1) + i)
