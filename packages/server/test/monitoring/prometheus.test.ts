import { expect, test } from "bun:test"
import { Histogram } from "@reefkv/core"
import { prometheusText } from "../../src/monitoring/prometheus.ts"

test("families with help, type and escaped labels; empty ones are omitted", () => {
  expect(
    prometheusText([
      {
        name: "a_total",
        type: "counter",
        help: "What.",
        samples: [{ value: 1 }, { labels: { x: 'a"b\\\n' }, value: 2.5 }]
      },
      { name: "none", type: "gauge", help: "Nothing.", samples: [] }
    ])
  ).toBe('# HELP a_total What.\n# TYPE a_total counter\na_total 1\na_total{x="a\\"b\\\\\\n"} 2.5\n')
})

test("histograms have cumulative buckets, in seconds", () => {
  const value = new Histogram({ firstMs: 0.01, buckets: 2 })
  for (const ms of [0.005, 0.015, 0.02, 1_000]) value.observe(ms)
  expect(
    prometheusText([{ name: "h", type: "histogram", help: "How long.", samples: [{ labels: { x: 1 }, value }] }])
  ).toBe(`# HELP h How long.
# TYPE h histogram
h_bucket{x="1",le="0.00001"} 1
h_bucket{x="1",le="0.00002"} 3
h_bucket{x="1",le="+Inf"} 4
h_sum{x="1"} 1.00004
h_count{x="1"} 4
`)
})
