/** Draws the clock skews of a run. */
import { Rng, type World } from "@reefkv/sim"

/**
 * The possible differences between the fastest and the slowest clock, each with its weight. The largest exceeds a lease
 * of five minutes, which is also the longest lease that a pause outlasts.
 */
const spreadsMs = [
  [2_000, 1],
  [90_000, 2],
  [360_000, 4]
] as const

/**
 * Returns how far each process's clock is behind, in whole milliseconds and evenly spaced. `count` must be at least 2.
 * No clock is ahead: `check` would find rows from the future, and the run would wait for minutes for a message that is
 * sent with `at`.
 */
export const drawClockLags = (world: World, count: number, doAgree: boolean): ReadonlyArray<number> => {
  const spreadMs = world.rng("clocks").weighted(spreadsMs)
  // Two consecutive seeds get opposite orders, because most mistakes show only if a particular one of two clocks is
  // ahead.
  const ranks = new Rng(`clocks ${Math.floor(world.seed / 2)}`).shuffle(Array.from({ length: count }, (_, at) => at))
  const shares = ranks.map((rank) => (world.seed % 2 === 1 ? count - 1 - rank : rank) / (count - 1))
  return shares.map((share) => (doAgree ? spreadMs : Math.round(spreadMs * share)))
}
