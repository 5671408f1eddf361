/** The wrong clocks of a run. */
import { Rng, type World } from "@reefkv/sim-world/internal"

/** How far the fastest clock is ahead of the slowest, with weights. The largest outlasts a lease of five minutes, as a pause does. */
const spreadsMs = [
  [2_000, 1],
  [90_000, 2],
  [360_000, 4]
] as const

/**
 * How far the clock of each of at least two processes is behind, in whole milliseconds and evenly spaced. No clock is ahead, because
 * `check` would find rows from the future, and the run would wait for minutes for a message that is sent with `at`.
 */
export const drawClockLags = (world: World, count: number, doAgree: boolean): ReadonlyArray<number> => {
  const spreadMs = world.rng("clocks").weighted(spreadsMs)
  // Most mistakes show only if a certain one of two clocks is ahead. So two seeds in a row have opposite orders.
  const ranks = new Rng(`clocks ${Math.floor(world.seed / 2)}`).shuffle(Array.from({ length: count }, (_, at) => at))
  const shares = ranks.map((rank) => (world.seed % 2 === 1 ? count - 1 - rank : rank) / (count - 1))
  return shares.map((share) => (doAgree ? spreadMs : Math.round(spreadMs * share)))
}
