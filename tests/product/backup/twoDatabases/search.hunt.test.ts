/** Two seeds of search.ts for each pair of kinds. `REEFKV_SEED=N bun test ./FILE -t "seed N:"` repeats one. */
import { expect, test } from "bun:test"
import { inPart } from "../../../../scripts/hunt/part.ts"
import { seedRange } from "../../../../scripts/testSeed.ts"
import { useVirtualTime } from "../../virtualTime.ts"
import { kinds } from "./kinds.ts"
import { pairOf, runSeed } from "./search.ts"

useVirtualTime()

test.each(inPart(seedRange(2 * kinds.length ** 2).map((seed) => [seed, ...pairOf(seed)])))(
  "seed %d: %s and %s keep one history, and keep serving",
  async (seed) => {
    expect(await runSeed(seed)).toBeUndefined()
  },
  300_000
)
