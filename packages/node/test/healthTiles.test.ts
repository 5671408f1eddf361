/** The cluster's metrics end with the schedulers' leader. board.hunt.test.ts runs these queries on Prometheus. */
import { expect, test } from "bun:test"
import { panels } from "../../../deploy/monitoring/grafana.json"

test.each(panels.filter(({ type }) => type === "stat"))(
  "the tile $title turns red 30 s after its metric ends",
  ({ fieldConfig, targets }) => {
    // With a range query, Grafana shows the last value of the whole range.
    expect(targets).toMatchObject([{ instant: true, expr: expect.stringContaining("[30s:1s]") }])
    // Without a mapping, an empty result gets the colour of the lowest threshold.
    expect(fieldConfig.defaults.mappings).toMatchObject([
      { type: "special", options: { match: "null", result: { color: "red" } } }
    ])
  }
)
