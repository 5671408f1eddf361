/** An hour of traffic: a load that climbs through all keys, a range that is always busy, and people who sleep at times. */
import type { Heat } from "@reefkv/server"
import { randomOf } from "./random.ts"
import type { World } from "./World.ts"

const ROWS_MAX = 192
const COLUMNS = 180
const MINUTE_MS = 60_000

/** Small clusters have more ranges than regions: the server cuts them by their samples. */
const boundsOf = (world: World): ReadonlyArray<string> => {
  const { regions } = world
  if (regions.length >= ROWS_MAX) {
    return Array.from({ length: ROWS_MAX }, (_, row) => regions[Math.floor((row * regions.length) / ROWS_MAX)]!.start)
  }
  const parts = Math.ceil(48 / regions.length)
  return regions.flatMap(({ start }) =>
    Array.from({ length: parts }, (_, part) => (part === 0 ? start : `${start}${String.fromCharCode(65 + part * 3)}`))
  )
}

export const heat = (world: World, of: string, minutes: number): Heat => {
  const starts = boundsOf(world)
  const rows = starts.length
  const random = randomOf(minutes + of.length)
  const popularity = starts.map(() => random.next() ** 3)
  const loads = of === "writes" ? [0.1, 0.55] : []
  const busyRow = Math.round(rows * 0.62)
  const value = (row: number, column: number): number => {
    const day = 0.55 + 0.45 * Math.sin(column / 24 + row / rows)
    const loading = loads.some((begin) => Math.abs((column / COLUMNS - begin) * 3.2 * rows - row) < rows / 40)
    const busy = Math.abs(row - busyRow) < rows / 90 ? 420 : 0
    return Math.round(popularity[row]! * 260 * day * (0.7 + 0.6 * random.next()) + (loading ? 1200 : 0) + busy)
  }
  return {
    times: Array.from({ length: COLUMNS + 1 }, (_, i) => world.nowMs - ((COLUMNS - i) * minutes * MINUTE_MS) / COLUMNS),
    bounds: [...starts, ""],
    values: Array.from({ length: COLUMNS }, (_, column) => starts.map((_, row) => value(row, column)))
  }
}
