/** The part of the late-request sweep that CI runs. See README.md. */
import { expect, test } from "bun:test"
import { sampleOf } from "../../../../scripts/sample.ts"
import { seedRange } from "../../../../scripts/testSeed.ts"
import { runPlan } from "./runPlan.ts"
import { casesPassed, changes, drawn, everyArrival } from "./searches.ts"
import { ways } from "./ways.ts"

const waysInCi = [
  "one phase",
  "async",
  "serializable in one region",
  "pessimistic in one phase",
  "counter",
  "at a spare timestamp",
  "with a turn"
]

test.each(sampleOf(Object.keys(ways), (way) => waysInCi.includes(way)))(
  "%s: each request is delayed to each later step",
  async (way) => {
    const { broken, outcome, prewrites, requests } = await runPlan({ way, late: [] })
    expect([broken, outcome, prewrites.join()]).toEqual([[], "committed", ways[way].prewrite ?? ""])
    for (const request of requests.filter(changes)) {
      expect(await casesPassed(everyArrival({ way, late: [{ request, fate: "delayed" }] }))).toBeGreaterThan(1)
    }
  },
  120_000
)

test("drawn pairs of late requests with a disturbance keep the rules", async () => {
  for (const seed of seedRange(1_000, { fixed: 10 })) expect(await casesPassed(drawn(seed))).toBeGreaterThan(0)
}, 900_000)
