/**
 * The traffic of the key space over the last hour, from the heartbeats of the regions. It is always recorded, so that a
 * dashboard page also shows the time before it was opened.
 *
 * Time is divided into columns of `columnMs`, and each column into key ranges. A range counts the keys that were read
 * and written between its start key and the next range's start key. A heartbeat covers the time since the previous
 * heartbeat, so its counts are spread over the columns of that time. A region that splits within a column leaves a part
 * of its traffic at its old start key.
 *
 * Memory is bounded: a column that has too many ranges merges neighbours with little traffic. All columns together need
 * at most `columnsMax` × `rangesMax` ranges, some ten megabytes.
 */
import type { RegionStatus } from "@reefkv/scheduler"
import { boundText, compareBytes, copyBytes } from "@reefkv/wire"
import { firstNotBelow } from "@reefkv/wire/internal"
import type { Heat } from "../contract/dashboard.ts"

export const columnMs = 15_000
const columnsMax = 240
/** A heartbeat is spread over at most this many columns. */
const spreadMax = 4
export const rangesMax = 256

type Traffic = "reads" | "writes"
interface KeyTraffic {
  /** The start key of the range. */
  readonly start: Uint8Array
  reads: number
  writes: number
}
interface Column {
  readonly startMs: number
  ranges: Array<KeyTraffic>
}

/** The position of the first range that starts at or after `key`. */
const positionOf = (ranges: ReadonlyArray<KeyTraffic>, key: Uint8Array): number =>
  firstNotBelow(ranges.length, (at) => compareBytes(ranges[at]!.start, key) < 0)

const rangeAt = (ranges: Array<KeyTraffic>, start: Uint8Array): KeyTraffic => {
  const position = positionOf(ranges, start)
  const found = ranges[position]
  if (found !== undefined && compareBytes(found.start, start) === 0) return found
  const range = { start: copyBytes(start), reads: 0, writes: 0 }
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

  constructor(nowMs: () => number) {
    this.nowMs = nowMs
  }

  onRegion({ intervalSeconds, keysRead, keysWritten, region }: RegionStatus): void {
    if (region === undefined || keysRead + keysWritten === 0) return
    const nowMs = this.nowMs()
    const newest = Math.floor(nowMs / columnMs)
    const oldest = Math.floor((nowMs - Math.max(0, intervalSeconds * 1_000 - 1)) / columnMs)
    const from = Math.max(oldest, newest - spreadMax + 1)
    const share = 1 / (newest - from + 1)
    for (let at = from; at <= newest; at++) {
      const column = this.columnAt(at * columnMs)
      const range = rangeAt(column.ranges, region.startKey)
      range.reads += keysRead * share
      range.writes += keysWritten * share
      if (region.endKey.length > 0) rangeAt(column.ranges, region.endKey)
      if (column.ranges.length > rangesMax * 2) column.ranges = merged(column.ranges, rangesMax)
    }
  }

  private columnAt(startMs: number): Column {
    const position = this.columns.findLastIndex((column) => column.startMs <= startMs)
    const found = this.columns[position]
    if (found?.startMs === startMs) return found
    const column: Column = { startMs, ranges: [] }
    this.columns.splice(position + 1, 0, column)
    const endMs = this.nowMs() - columnsMax * columnMs
    if (this.columns[0]!.startMs < endMs) this.columns = this.columns.filter((one) => one.startMs >= endMs)
    return column
  }

  read(of: Traffic, minutes: number): Heat {
    const nowMs = this.nowMs()
    const sinceMs = Math.max(nowMs - minutes * 60_000, nowMs - columnsMax * columnMs)
    const columns = this.columns.filter(({ startMs }) => startMs + columnMs > sinceMs)
    const first = columns[0]
    if (first === undefined) return { times: [], bounds: [], values: [] }

    let all: Array<KeyTraffic> = [{ start: new Uint8Array(0), reads: 0, writes: 0 }]
    for (const { ranges } of columns) {
      for (const range of ranges) rangeAt(all, range.start)[of] += range[of]
      if (all.length > rangesMax * 4) all = merged(all, rangesMax * 2)
    }
    const rows = merged(all, rangesMax)
    const count = Math.floor(nowMs / columnMs) - first.startMs / columnMs + 1
    const values = Array.from({ length: count }, () => new Array<number>(rows.length).fill(0))
    for (const { ranges, startMs } of columns) {
      const seconds = Math.max(1, Math.min(columnMs, nowMs - startMs) / 1_000)
      const column = values[(startMs - first.startMs) / columnMs]!
      ranges.forEach((range, at) => {
        if (range[of] === 0) return
        const next = ranges[at + 1]
        // Spread the range's traffic evenly over the rows that it covers.
        const from = rowOf(rows, range.start)
        const to = next === undefined ? rows.length : Math.max(from + 1, positionOf(rows, next.start))
        const rate = range[of] / seconds / (to - from)
        for (let row = from; row < to; row++) column[row]! += rate
      })
    }
    return {
      times: Array.from({ length: count + 1 }, (_, at) => first.startMs + at * columnMs),
      bounds: [...rows.map(({ start }) => boundText(start)), ""],
      values: values.map((column) => column.map((rate) => Math.round(rate * 10) / 10))
    }
  }
}

/** The row that contains the key. The first row starts at the empty key. */
const rowOf = (rows: ReadonlyArray<KeyTraffic>, key: Uint8Array): number => {
  const position = positionOf(rows, key)
  const found = rows[position]
  return found !== undefined && compareBytes(found.start, key) === 0 ? position : position - 1
}
