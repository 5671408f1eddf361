import { expect, test } from "bun:test"
import { latenciesOf } from "../src/failover/steady.ts"

test("a percentile is the smallest latency that this share of the calls does not exceed", () => {
  const descending = Array.from({ length: 2_000 }, (_, i) => (2_000 - i) / 10)
  expect(latenciesOf(descending)).toEqual({
    calls: 2_000,
    p50Ms: 100,
    p99Ms: 198,
    p999Ms: 199.8,
    maxMs: 200,
    slow: 500
  })
})
