/** A sample of the sweep. handoverSweep.hunt.test.ts runs all cases. */
import { expect, test } from "bun:test"
import { ciOrHunt } from "../../../scripts/sample.ts"
import { casesOf, failuresOf } from "./handoverSweep.ts"

test.each(ciOrHunt([true], [true, false]))(
  "a handover survives an accident of a request (durable: %p)",
  async (isDurable) => {
    const all = await casesOf(isDurable)
    const slowUploads = all.filter(({ accident, request }) => accident === "slow" && request.startsWith("create log/"))
    const sample = [...slowUploads.slice(0, 4), ...all.filter((_, at) => at % 101 === 0)]
    expect(sample.length).toBeGreaterThan(6)
    expect(await failuresOf(sample)).toEqual([])
  },
  120_000
)
