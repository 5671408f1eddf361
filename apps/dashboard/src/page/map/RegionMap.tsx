/** The key space, its regions and where their peers are. Mouse, touch and keyboard do the same three things: point, open, zoom. */
import type { RegionRow } from "@reefkv/server"
import { type KeyboardEvent, type PointerEvent, useEffect, useLayoutEffect, useRef, useState } from "react"
import { bytes, counted, rateOf } from "../parts/format.ts"
import { onKey } from "../parts/onKey.ts"
import { usePointed } from "../parts/pointed.ts"
import { positionOf } from "../state/cluster.ts"
import { endName, startName } from "../state/keyText.ts"
import { open, regionLink, useChoice } from "../state/route.ts"
import { useCluster } from "../state/useLive.ts"
import { toPlace } from "./geometry.ts"
import { LaneLabels } from "./LaneLabels.tsx"
import { DenseLegend, Legend } from "./Legend.tsx"
import { closeTo, regionAt, type Span, whole, zoomed } from "./layout.ts"
import { MapTools, widths } from "./MapTools.tsx"
import { Picture } from "./Picture.ts"
import { useDrag } from "./useDrag.ts"

/** The narrowest view shows about this many regions. */
const REGIONS_IN_VIEW_MIN = 4
const ZOOM_STEP = 0.5
/** A click on regions that are too narrow to be told apart. */
const CLICK_ZOOM = 0.1

const describe = (region: RegionRow): string =>
  `Region ${region.id}, from ${startName(region.start)} to ${endName(region.end)}: ${
    region.leaderStoreId === 0 ? "no leader" : `led by store ${region.leaderStoreId}`
  }, about ${bytes(region.bytes)}, ${rateOf(region.readKeysRate, "read")}, ${rateOf(region.writeKeysRate, "write")}`

export const RegionMap = ({ selectedId }: { readonly selectedId: number }) => {
  const cluster = useCluster()
  const { regionIds: elsewhere } = usePointed()
  const { regions, stores } = cluster
  const canvas = useRef<HTMLCanvasElement>(null)
  const picture = useRef<Picture>(undefined)
  const [by, setBy] = useChoice("width", widths, "size")
  const [span, setSpan] = useState<Span>(whole)
  const [pointedId, setPointedId] = useState(0)
  const [width, setWidth] = useState(0)
  const [dense, setDense] = useState(false)
  const narrowest = Math.min(1, REGIONS_IN_VIEW_MIN / Math.max(1, regions.length))

  useLayoutEffect(() => {
    const element = canvas.current!
    const made = new Picture(element)
    picture.current = made
    setWidth(element.clientWidth)
    const size = new ResizeObserver(() => setWidth(element.clientWidth))
    size.observe(element)
    const dark = matchMedia("(prefers-color-scheme: dark)")
    dark.addEventListener("change", made.recolour)
    return () => {
      size.disconnect()
      dark.removeEventListener("change", made.recolour)
      made.close()
    }
  }, [])
  useLayoutEffect(() => {
    picture.current!.show({ width, cluster, by, span, selectedId, pointed: new Set([pointedId, ...elsewhere]) })
    setDense(picture.current!.dense)
  }, [cluster, by, span, selectedId, pointedId, elsewhere, width])

  const zoom = (factor: number, around = (span.from + span.to) / 2): void =>
    setSpan(zoomed(span, factor, around, narrowest))
  const drag = useDrag(canvas, span, setSpan, zoom)

  /** Shows a region that may lie outside of the view. */
  const point = (position: number): void => {
    const region = regions[position]
    if (region === undefined) return
    setPointedId(region.id)
    const { edges } = picture.current!
    setSpan(closeTo(span, edges[position]!, edges[position + 1]!, width))
  }
  // biome-ignore lint/correctness/useExhaustiveDependencies: the view follows the selection, not each change of the regions.
  useEffect(() => {
    const position = positionOf(regions, selectedId)
    const { edges } = picture.current!
    // The state `width` is not there yet when the page opens with a region.
    const wide = canvas.current!.clientWidth
    if (position !== -1) setSpan((now) => closeTo(now, edges[position]!, edges[position + 1]!, wide))
  }, [selectedId])

  const regionUnder = (event: PointerEvent): RegionRow | undefined => {
    const box = canvas.current!.getBoundingClientRect()
    return regions[regionAt(picture.current!.edges, toPlace(event.clientX - box.left, span, box.width))]
  }
  const press = (event: KeyboardEvent): void => {
    const position = positionOf(regions, pointedId || selectedId)
    onKey(event, {
      right: () => point(Math.min(regions.length - 1, position + 1)),
      left: () => point(Math.max(0, position - 1)),
      first: () => point(0),
      last: () => point(regions.length - 1),
      open: () => position !== -1 && open(regionLink(regions[position]!.id)),
      closer: () => zoom(ZOOM_STEP),
      farther: () => zoom(1 / ZOOM_STEP),
      whole: () => setSpan(whole)
    })
  }
  const position = positionOf(regions, pointedId)
  const pointed = regions[position]

  return (
    <section className="map" aria-label="Map of the key space">
      <MapTools by={by} onBy={setBy} span={span} onZoom={zoom} onWhole={() => setSpan(whole)} />
      <div className="lanes">
        <LaneLabels stores={stores} nowMs={cluster.nowMs} />
        <div
          className="picture"
          role="listbox"
          tabIndex={0}
          aria-label={`${counted(regions.length, "region")} in key order. Arrow keys choose one, Enter opens it, plus and minus zoom.`}
          aria-activedescendant={pointed && `region-${pointed.id}`}
          onKeyDown={press}
          onFocus={() => pointedId === 0 && setPointedId(selectedId || (regions[0]?.id ?? 0))}
          onBlur={() => setPointedId(0)}
        >
          <canvas
            ref={canvas}
            {...drag.handlers}
            onPointerMove={(event) => {
              drag.handlers.onPointerMove(event)
              if (event.pointerType === "mouse") setPointedId(regionUnder(event)?.id ?? 0)
            }}
            onPointerLeave={() => setPointedId(0)}
            onClick={(event) => {
              const region = regionUnder(event as unknown as PointerEvent)
              if (drag.moved() || region === undefined) return
              if (!dense) return open(regionLink(region.id))
              zoom(CLICK_ZOOM, picture.current!.edges[positionOf(regions, region.id)])
            }}
          />
          {pointed && (
            <span
              key={pointed.id}
              id={`region-${pointed.id}`}
              className="hidden"
              role="option"
              tabIndex={-1}
              aria-selected={pointed.id === selectedId}
              aria-posinset={position + 1}
              aria-setsize={regions.length}
            >
              {describe(pointed)}
            </span>
          )}
        </div>
      </div>
      {pointed ? (
        <p className="caption" aria-hidden="true">
          {describe(pointed)}
        </p>
      ) : dense ? (
        <DenseLegend />
      ) : (
        <Legend />
      )}
    </section>
  )
}
