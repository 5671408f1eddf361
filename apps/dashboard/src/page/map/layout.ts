/** Where regions lie on the strip: pure numbers between 0 (the first key) and 1 (the last). */
import type { RegionRow } from "@reefkv/server"

export type WidthBy = "count" | "size" | "traffic"

/** The part of the strip that is in view. */
export interface Span {
  readonly from: number
  readonly to: number
}

export const whole: Span = { from: 0, to: 1 }

/** Even an empty region keeps this part of the average width, so that it can be seen and opened. */
const FLOOR = 0.6

const weights: { readonly [by in WidthBy]: (region: RegionRow) => number } = {
  count: () => 1,
  size: (region) => region.bytes,
  traffic: (region) => region.readKeysRate + region.writeKeysRate
}

/** `edges[i]` is the left edge of region `i`; one more than there are regions. */
export const edgesOf = (regions: ReadonlyArray<RegionRow>, by: WidthBy): Float64Array => {
  const weigh = weights[by]
  const edges = new Float64Array(regions.length + 1)
  let sum = 0
  for (const region of regions) sum += weigh(region)
  const floor = sum === 0 ? 1 : (sum / regions.length) * FLOOR
  const total = sum + floor * regions.length
  let at = 0
  for (const [i, region] of regions.entries()) {
    edges[i] = at / total
    at += weigh(region) + floor
  }
  edges[regions.length] = 1
  return edges
}

/** True if no edge is farther from its place than this. */
export const isClose = (a: Float64Array, b: Float64Array, distance: number): boolean =>
  a.length === b.length && a.every((edge, i) => Math.abs(edge - b[i]!) <= distance)

/** The region at a place of the strip. */
export const regionAt = (edges: Float64Array, place: number): number => {
  let low = 0
  let high = edges.length - 1
  while (low < high) {
    const middle = (low + high) >>> 1
    if (edges[middle]! <= place) low = middle + 1
    else high = middle
  }
  return Math.max(0, low - 1)
}

/** Zooms around a place that keeps its position, and stays inside of the strip. */
export const zoomed = (span: Span, factor: number, around: number, narrowest: number): Span => {
  const width = Math.min(1, Math.max(narrowest, (span.to - span.from) * factor))
  const share = (around - span.from) / (span.to - span.from)
  return moved({ from: around - share * width, to: around + (1 - share) * width }, 0)
}

export const moved = (span: Span, by: number): Span => {
  const width = Math.min(1, span.to - span.from)
  const from = Math.min(1 - width, Math.max(0, span.from + by))
  return { from, to: from + width }
}

/** The same span, moved only as far as needed to show a part of the strip. */
export const showing = (span: Span, from: number, to: number): Span => {
  const room = (span.to - span.from) * 0.1
  if (from >= span.from && to <= span.to) return span
  return from < span.from ? moved(span, from - span.from - room) : moved(span, to - span.to + room)
}

/** An opened region is at least this wide, in CSS pixels. */
const OPENED_WIDTH = 24

/** As `showing`, and near enough to see the part among its neighbours. */
export const closeTo = (span: Span, from: number, to: number, width: number): Span => {
  const near = ((to - from) * width) / OPENED_WIDTH
  return near >= span.to - span.from ? showing(span, from, to) : moved({ from: 0, to: near }, (from + to - near) / 2)
}
