/** Rows of the map in CSS pixels: a ruler of keys, the strip of regions, then one lane for each store. */
import type { StoreRow } from "@reefkv/server"
import type { Span } from "./layout.ts"

export const RULER = 22
export const STRIP = 34
export const GAP = 16
/** Lanes of more stores than this are too low for a label. */
export const LABELLED_STORES_MAX = 24

export interface Geometry {
  readonly width: number
  readonly height: number
  readonly lanesTop: number
  readonly laneHeight: number
  /** The row of each store. */
  readonly rows: ReadonlyMap<number, number>
}

/** The style sheet knows this height too. */
const LOW_LANE = 3

const laneHeightOf = (stores: number): number => {
  if (stores <= 5) return 30
  if (stores <= LABELLED_STORES_MAX) return 20
  return LOW_LANE
}

export const geometryOf = (width: number, stores: ReadonlyArray<StoreRow>): Geometry => {
  const lanesTop = RULER + STRIP + GAP
  const laneHeight = laneHeightOf(stores.length)
  const rows = new Map(stores.map((store, row) => [store.id, row]))
  return { width, height: lanesTop + laneHeight * stores.length + 2, lanesTop, laneHeight, rows }
}

export const toPixel = (place: number, span: Span, width: number): number =>
  ((place - span.from) / (span.to - span.from)) * width

export const toPlace = (pixel: number, span: Span, width: number): number =>
  span.from + (pixel / width) * (span.to - span.from)
