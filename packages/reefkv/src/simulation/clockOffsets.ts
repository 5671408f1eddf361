/** The wrong clocks of a run. */
import { Rng, type World } from "@reefkv/sim-world/internal"

/** How far the fastest clock is ahead of the slowest, with weights. The largest outlasts a lease of five minutes, as a pause does. */
const spreadsMs = [
  [2_000, 1],
  [90_000, 2],
  [360_000, 4]
] as const

/** How far the clock of each process is ahead, in whole milliseconds. The offsets are evenly spaced around the right time. */
export const drawClockOffsets = (world: World, count: number): ReadonlyArray<number> => {
  const rng = world.rng("clocks")
  const spreadMs = rng.weighted(spreadsMs)
  // Most mistakes show only if a certain one of two clocks is ahead. So two seeds in a row have opposite orders.
  const ranks = new Rng(`clocks ${Math.floor(world.seed / 2)}`).shuffle(Array.from({ length: count }, (_, at) => at))
  const sign = world.seed % 2 === 1 ? 1 : -1
  return ranks.map((rank) => sign * Math.round(spreadMs * (rank / Math.max(1, count - 1) - 0.5)))
}
