/** The key visualizer: which keys were read or written when. */
import type { Heat } from "@reefkv/server"
import { useState } from "react"
import { type Span, whole, zoomed } from "../map/layout.ts"
import { Choice } from "../parts/Choice.tsx"
import { clock, rate, rateOf } from "../parts/format.ts"
import { ZoomButtons } from "../parts/ZoomButtons.tsx"
import { api } from "../state/api.ts"
import { positionOfKey } from "../state/cluster.ts"
import { endName, startName } from "../state/keyText.ts"
import { open, regionLink, useChoice } from "../state/route.ts"
import { useCluster, usePolled } from "../state/useLive.ts"
import { HeatPicture } from "./HeatPicture.tsx"
import type { HeatCell } from "./paintHeat.ts"

/** Columns of 15 seconds are asked for less often. Longer periods have them, and so do clusters with many active regions. */
const pollMs = (heat: Heat | undefined): number => {
  const [first = 0, second = 0] = heat?.times ?? []
  return second - first > 1_000 ? 10_000 : 2_000
}
const ROWS_IN_VIEW_MIN = 4
const ranges = { "5": "5 min", "15": "15 min", "60": "1 hour" } as const
const sides = { writes: "writes", reads: "reads" } as const

const describe = (heat: Heat, { column, row }: HeatCell): string =>
  `${clock(heat.times[column]!)}: ${rate(heat.values[column]?.[row] ?? 0)} from ${startName(heat.bounds[row]!)} to ${endName(heat.bounds[row + 1]!)}`

export const TrafficView = () => {
  const { regions } = useCluster()
  const [of, setOf] = useChoice("of", sides, "writes")
  const [range, setRange] = useChoice("minutes", ranges, "5")
  const [span, setSpan] = useState<Span>(whole)
  const [at, setAt] = useState<HeatCell>()
  const { value: heat, error } = usePolled(`${of} ${range}`, () => api.heat(of, Number(range)), pollMs)
  const rows = Math.max(1, (heat?.bounds.length ?? 0) - 1)
  const newest = heat?.values.at(-1)?.reduce((sum, value) => sum + value, 0)
  const known =
    heat !== undefined && at !== undefined && at.row < rows && at.column < heat.values.length ? at : undefined

  const zoom = (factor: number): void => {
    const around = known === undefined ? (span.from + span.to) / 2 : (known.row + 0.5) / rows
    setSpan(zoomed(span, factor, around, Math.min(1, ROWS_IN_VIEW_MIN / rows)))
  }
  const openRegion = (): void => {
    const bound = known && heat?.bounds[known.row]
    if (bound === undefined) return
    const region = regions.find(({ start }) => start === bound) ?? regions[positionOfKey(regions, bound)]
    if (region) open(regionLink(region.id))
  }
  return (
    <section className="heat" aria-labelledby="heat">
      <div className="tools">
        <h2 id="heat">Traffic by key</h2>
        <Choice label="Show" value={of} options={sides} onChange={setOf} />
        <Choice label="Last" value={range} options={ranges} onChange={setRange} />
        <ZoomButtons span={span} onZoom={zoom} onWhole={() => setSpan(whole)} />
      </div>
      <HeatPicture heat={heat} span={span} at={known} onAt={setAt} onOpen={openRegion} onZoom={zoom} />
      {newest !== undefined && (
        <p className="caption">
          The newest column, at the right edge, has {rateOf(newest, of === "reads" ? "read" : "write")} in total.
        </p>
      )}
      <p className="caption" id="heat-cell" aria-live="polite">
        {error !== ""
          ? error
          : heat && known
            ? describe(heat, known)
            : heat?.times.length === 0
              ? `No ${of} in this period.`
              : "A region's traffic is drawn evenly over its keys. So a bulk load is a block whose lower edge rises as regions split off. A horizontal band is a hot range."}
      </p>
    </section>
  )
}
