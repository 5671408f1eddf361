/**
 * The traffic of the key space over time. It is always recorded, so that a dashboard page also shows the time before it
 * was opened.
 *
 * Time is divided into columns, and each column into key ranges. A range counts the keys that were read and written
 * between its start key and the next range's start key. A sample's counts are spread evenly over its time and
 * its keys.
 *
 * Memory is bounded: a column that has too many ranges merges neighbours with little traffic. All columns together need
 * at most `columnsMax` × 2 × `rangesMax` ranges, some ten megabytes.
 */
import type { RegionStatus } from "@reefkv/scheduler"
import { boundText, compareBytes, compareEnds, copyBytes, firstNotBelow } from "@reefkv/wire"
import type { Heat } from "../contract/dashboard.ts"

export const columnMs = 15_000
/** A sample is spread over at most this time. */
const spreadMsMax = 120_000
export const rangesMax = 256
const noEnd = new Uint8Array(0)

/**
 * The keys that were read and written in a key range during a time. An empty end key is +∞. The map keeps both arrays,
 * and reads are faster if a region's samples share them.
 */
export interface Sample {
  readonly startKey: Uint8Array
  readonly endKey: Uint8Array
  readonly fromMs: number
  readonly toMs: number
  readonly reads: number
  readonly writes: number
}
interface Grid {
  readonly columnMs: number
  readonly columnsMax: number
}

type Traffic = "reads" | "writes"
interface KeyTraffic {
  /** The start key of the range. */
  start: Uint8Array
  /** The highest end key of the range's samples. It is beyond the next range if a region has split within the column. */
  end: Uint8Array | undefined
  reads: number
  writes: number
}
interface Column {
  readonly startMs: number
  ranges: Array<KeyTraffic>
}

const compareKeys = (a: Uint8Array, b: Uint8Array): number => (a === b ? 0 : compareBytes(a, b))

/** The position of the first range that starts at or after `key`. */
const positionOf = (ranges: ReadonlyArray<KeyTraffic>, key: Uint8Array): number =>
  firstNotBelow(ranges.length, (at) => compareBytes(ranges[at]!.start, key) < 0)

/** Like `positionOf`, for a key that is at or shortly after the position `from`. */
const positionFrom = (ranges: ReadonlyArray<KeyTraffic>, key: Uint8Array, from: number): number => {
  let position = from
  while (position < ranges.length && compareKeys(ranges[position]!.start, key) < 0) position++
  return position
}

const rangeAt = (ranges: Array<KeyTraffic>, start: Uint8Array, position: number): KeyTraffic => {
  const found = ranges[position]
  if (found !== undefined && compareKeys(found.start, start) === 0) return found
  const range = { start, end: undefined, reads: 0, writes: 0 }
  ranges.splice(position, 0, range)
  return range
}

/** Merges neighbours with little traffic, so that at most `max` ranges are left. */
const merged = (ranges: ReadonlyArray<KeyTraffic>, max: number): Array<KeyTraffic> => {
  if (ranges.length <= max) return [...ranges]
  const total = ranges.reduce((sum, { reads, writes }) => sum + reads + writes, 0)
  // After merging, any two neighbours together exceed `limit`. So at most 2 × total / limit + 1 ranges remain, which is
  // `max`.
  const limit = (total * 2) / (max - 1)
  const result: Array<KeyTraffic> = []
  for (const range of ranges) {
    const last = result.at(-1)
    if (last !== undefined && last.reads + last.writes + range.reads + range.writes <= limit) {
      last.reads += range.reads
      last.writes += range.writes
    } else result.push({ ...range })
  }
  return result
}

export class HeatMap {
  /** Oldest first. Columns without traffic are missing. */
  private columns: Array<Column> = []
  private readonly nowMs: () => number
  private readonly grid: Grid

  constructor(nowMs: () => number, grid: Grid = { columnMs, columnsMax: 240 }) {
    this.nowMs = nowMs
    this.grid = grid
  }

  /** Records a heartbeat's counts as they are. The dashboard corrects them first (Traffic.ts), and calls `add`. */
  onRegion({ intervalSeconds, keysRead: reads, keysWritten: writes, region }: RegionStatus): void {
    const toMs = this.nowMs()
    if (region === undefined) return
    const [startKey, endKey] = [copyBytes(region.startKey), copyBytes(region.endKey)]
    this.add({ startKey, endKey, fromMs: toMs - intervalSeconds * 1_000, toMs, reads, writes })
  }

  add({ endKey, fromMs, reads, startKey, toMs, writes }: Sample): void {
    if (reads + writes === 0) return
    const { columnMs } = this.grid
    const sinceMs = Math.max(fromMs, toMs - spreadMsMax)
    const untilMs = Math.max(toMs, sinceMs + 1)
    for (let startMs = Math.floor(sinceMs / columnMs) * columnMs; startMs < untilMs; startMs += columnMs) {
      const share = (Math.min(untilMs, startMs + columnMs) - Math.max(sinceMs, startMs)) / (untilMs - sinceMs)
      const column = this.columnAt(startMs)
      const position = positionOf(column.ranges, startKey)
      const range = rangeAt(column.ranges, startKey, position)
      range.start = startKey
      range.reads += reads * share
      range.writes += writes * share
      if (range.end === undefined || compareEnds(range.end, endKey) < 0) range.end = endKey
      if (endKey.length > 0) rangeAt(column.ranges, endKey, positionFrom(column.ranges, endKey, position + 1))
      if (column.ranges.length > rangesMax * 2) column.ranges = merged(column.ranges, rangesMax)
    }
  }

  private columnAt(startMs: number): Column {
    const position = this.columns.findLastIndex((column) => column.startMs <= startMs)
    const found = this.columns[position]
    if (found?.startMs === startMs) return found
    const column: Column = { startMs, ranges: [] }
    this.columns.splice(position + 1, 0, column)
    const endMs = this.nowMs() - this.grid.columnsMax * this.grid.columnMs
    if (this.columns[0]!.startMs < endMs) this.columns = this.columns.filter((one) => one.startMs >= endMs)
    return column
  }

  /** The result includes the `estimates`, but they are not recorded. */
  read(of: Traffic, minutes: number, estimates: ReadonlyArray<Sample> = []): Heat {
    const copy = new HeatMap(this.nowMs, this.grid)
    const changedMs = Math.min(...estimates.map(({ fromMs }) => fromMs)) - this.grid.columnMs
    copy.columns = this.columns.map((column) =>
      column.startMs < changedMs ? column : { ...column, ranges: column.ranges.map((range) => ({ ...range })) }
    )
    for (const sample of estimates) copy.add(sample)
    return copy.toHeat(of, minutes)
  }

  private toHeat(of: Traffic, minutes: number): Heat {
    const { columnMs, columnsMax } = this.grid
    const nowMs = this.nowMs()
    const sinceMs = Math.max(nowMs - minutes * 60_000, nowMs - columnsMax * columnMs)
    // A further column is left out until it is a second old, because a shorter time gives no usable rate.
    const lastMs = Math.max(Math.floor((nowMs - 1_000) / columnMs) * columnMs, this.columns[0]?.startMs ?? 0)
    const columns = this.columns.filter(({ startMs }) => startMs + columnMs > sinceMs && startMs <= lastMs)
    const first = columns[0]
    if (first === undefined) return { times: [], bounds: [], values: [] }

    let all: Array<KeyTraffic> = [{ start: new Uint8Array(0), end: undefined, reads: 0, writes: 0 }]
    for (const { ranges } of columns) {
      let position = 0
      for (const range of ranges) {
        position = positionFrom(all, range.start, position)
        const row = rangeAt(all, range.start, position++)
        row.start = range.start
        row[of] += range[of]
      }
      if (all.length > rangesMax * 4) all = merged(all, rangesMax * 2)
    }
    const rows = merged(all, rangesMax)
    const count = (lastMs - first.startMs) / columnMs + 1
    const values = Array.from({ length: count }, () => new Array<number>(rows.length).fill(0))
    for (const { ranges, startMs } of columns) {
      const seconds = Math.max(1, Math.min(columnMs, nowMs - startMs) / 1_000)
      const column = values[(startMs - first.startMs) / columnMs]!
      let from = 0
      ranges.forEach((range, at) => {
        if (range[of] === 0) return
        // Spread the range's traffic evenly over the rows that it covers, from the row that contains its start key.
        while (from + 1 < rows.length && compareKeys(rows[from + 1]!.start, range.start) <= 0) from++
        const next = ranges[at + 1]?.start ?? noEnd
        const end = range.end !== undefined && compareEnds(range.end, next) > 0 ? range.end : next
        const to = end.length === 0 ? rows.length : positionFrom(rows, end, from + 1)
        const rate = range[of] / seconds / (to - from)
        for (let row = from; row < to; row++) column[row]! += rate
      })
    }
    for (const column of values)
      for (let row = 0; row < rows.length; row++) column[row] = Math.round(column[row]! * 10) / 10
    return {
      times: Array.from({ length: count + 1 }, (_, at) => first.startMs + at * columnMs),
      bounds: [...rows.map(({ start }) => boundText(start)), ""],
      values
    }
  }
}
