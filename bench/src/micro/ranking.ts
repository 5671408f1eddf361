/** Estimates an engine's time from the rounds of a row, and decides whether the row can rank the engines. */
import { median } from "../cluster/closedLoop.ts"
import type { Trial } from "./sample.ts"

/** With ten rounds, the second lowest and the second highest enclose the true median in 98% of all runs. */
export const roundsPerRow = 10

/** Engines whose margins overlap count as equally fast only if both margins are at most this. */
export const tieMarginPercentMax = 15

export interface Estimate {
  /** The time per item: the median of the rounds' medians. */
  readonly p50Micros: number
  /** With 10, the true median is between `p50Micros / 1.1` and `p50Micros * 1.1`. */
  readonly p50MarginPercent: number
}

/**
 * The calls of one trial share the machine's speed of that moment, so a margin from their number would be far too narrow. It comes
 * from the order of the rounds instead, which assumes no distribution and lets one disturbed round pass.
 */
export const estimateOf = (rounds: ReadonlyArray<Pick<Trial, "samplesMs">>, items: number): Estimate => {
  if (rounds.length !== roundsPerRow) throw new Error(`expected ${roundsPerRow} rounds, got ${rounds.length}`)
  const micros = rounds.map(({ samplesMs }) => (1000 * median(samplesMs)) / items).sort((a, b) => a - b)
  const p50Micros = median(micros)
  return { p50Micros, p50MarginPercent: 100 * (Math.max(p50Micros / micros[1]!, micros.at(-2)! / p50Micros) - 1) }
}

export type Ranking = "ranked" | "tied" | "too noisy"

const overlap = (faster: Estimate, slower: Estimate): boolean =>
  faster.p50Micros * (1 + faster.p50MarginPercent / 100) >= slower.p50Micros / (1 + slower.p50MarginPercent / 100)

/** A wide margin alone does not spoil a row, if the engines are further apart. */
export const rankingOf = (estimates: ReadonlyArray<Estimate>): Ranking => {
  const sorted = estimates.toSorted((a, b) => a.p50Micros - b.p50Micros)
  const close = sorted.flatMap((faster, i) =>
    sorted.slice(i + 1).flatMap((slower) => (overlap(faster, slower) ? [faster, slower] : []))
  )
  if (close.length === 0) return "ranked"
  return close.every(({ p50MarginPercent }) => p50MarginPercent <= tieMarginPercentMax) ? "tied" : "too noisy"
}
