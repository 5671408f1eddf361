/** All cases of the sweep in handoverSweep.ts. */
import { expect, test } from "bun:test"
import { inPart } from "../../../scripts/hunt/part.ts"
import { accidents, casesOf, failuresOf } from "./handoverSweep.ts"

test.each(inPart(accidents.flatMap((accident) => [true, false].map((isDurable) => [accident, isDurable] as const))))(
  "a handover survives the accident %s of each request (durable: %p)",
  async (accident, isDurable) => {
    const cases = (await casesOf(isDurable)).filter((one) => one.accident === accident)
    expect(cases.length).toBeGreaterThan(0)
    expect(await failuresOf(cases)).toEqual([])
  },
  3_600_000
)
