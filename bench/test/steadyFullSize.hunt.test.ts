/** Background work follows the writes. Both sizes run at the same time, so the machine's load affects them equally. */
import { expect, test } from "bun:test"
import { fullSizeTimeoutMs, runFullSize } from "./runTiny.ts"

test(
  "over 32 minutes, ten times the rows cost at most 1.8 times the CPU time",
  async () => {
    const { results } = await runFullSize("steady", "--sizes", "200000,2000000", "--seconds", "1920")
    expect(results[1].cpuSeconds / results[0].cpuSeconds).toBeLessThanOrEqual(1.8)
  },
  fullSizeTimeoutMs
)
