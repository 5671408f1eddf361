/** Estimates an engine's time from the rounds of a row, and decides whether the row can rank the engines. */
import { median } from "../cluster/closedLoop.ts"
import type { Trial } from "./sample.ts"

/** With ten rounds, the second lowest and the second highest enclose the true median in 98% of all runs. */
export const roundsPerRow = 10

/** Engines that cannot be ranked count as equally fast only if both margins are at most this. */
export const tieMarginPercentMax = 15

export interface Estimate {
  /** The time per item: the median of the rounds' medians. */
  readonly p50Micros: number
  /** With 10, the true median is between `p50Micros / 1.1` and `p50Micros * 1.1`. */
  readonly p50MarginPercent: number
  /** The median of each round, in the order of the rounds. */
  readonly roundMicros: ReadonlyArray<number>
}

/**
 * The calls of one trial share the machine's speed of that moment, so a margin from their number would be far too narrow. It comes
 * from the order of the rounds instead, which assumes no distribution and lets one disturbed round pass.
 */
export const estimateOf = (rounds: ReadonlyArray<Pick<Trial, "samplesMs">>, items: number): Estimate => {
  if (rounds.length !== roundsPerRow) throw new Error(`expected ${roundsPerRow} rounds, got ${rounds.length}`)
  const roundMicros = rounds.map(({ samplesMs }) => (1000 * median(samplesMs)) / items)
  const micros = roundMicros.toSorted((a, b) => a - b)
  const p50Micros = median(micros)
  const p50MarginPercent = 100 * (Math.max(p50Micros / micros[1]!, micros.at(-2)! / p50Micros) - 1)
  return { p50Micros, p50MarginPercent, roundMicros }
}

export type Ranking = "ranked" | "tied" | "too noisy"

/**
 * A sign test, at the margins' confidence. It compares the engines within each round, because a change of the machine's speed
 * widens both margins without changing which engine is faster.
 */
const isAhead = (faster: Estimate, slower: Estimate): boolean =>
  faster.roundMicros.filter((micros, round) => micros >= slower.roundMicros[round]!).length <= 1

export const rankingOf = (estimates: ReadonlyArray<Estimate>): Ranking => {
  const sorted = estimates.toSorted((a, b) => a.p50Micros - b.p50Micros)
  const close = sorted.flatMap((faster, i) =>
    sorted.slice(i + 1).flatMap((slower) => (isAhead(faster, slower) ? [] : [faster, slower]))
  )
  if (close.length === 0) return "ranked"
  return close.every(({ p50MarginPercent }) => p50MarginPercent <= tieMarginPercentMax) ? "tied" : "too noisy"
}
