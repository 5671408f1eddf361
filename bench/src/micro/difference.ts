/** Decides whether two checkouts differ in a row, from the ratios of their times in independent rounds. */

/** With two rounds, the margin would be 45 times their standard deviation. */
export const roundsMin = 3

/** A smaller margin is raised to this, because a few rounds can agree closely by chance. */
const marginPercentMin = 3

/**
 * Student's t for 99% confidence, by degrees of freedom. A run has some sixty rows, so 95% would mark three of them by chance.
 * Between two entries, the larger value applies.
 */
const criticalValues = [
  [30, 2.75],
  [20, 2.845],
  [14, 2.977],
  [9, 3.25],
  [8, 3.355],
  [7, 3.499],
  [6, 3.707],
  [5, 4.032],
  [4, 4.604],
  [3, 5.841],
  [2, 9.925]
] as const

export interface Difference {
  /** This checkout's time divided by the other's: the geometric mean of the rounds. */
  readonly ratio: number
  /** With 10, the true ratio is between `ratio / 1.1` and `ratio * 1.1`. */
  readonly marginPercent: number
  readonly verdict: "faster" | "slower" | "within the margin"
  readonly roundRatios: ReadonlyArray<number>
}

export const differenceOf = (roundRatios: ReadonlyArray<number>): Difference => {
  const rounds = roundRatios.length
  const critical = criticalValues.find(([degrees]) => degrees <= rounds - 1)?.[1]
  if (critical === undefined) throw new Error(`a comparison needs at least ${roundsMin} rounds, got ${rounds}`)
  const logs = roundRatios.map(Math.log)
  const mean = logs.reduce((sum, log) => sum + log, 0) / rounds
  const variance = logs.reduce((sum, log) => sum + (log - mean) ** 2, 0) / (rounds - 1)
  const margin = Math.max(critical * Math.sqrt(variance / rounds), Math.log1p(marginPercentMin / 100))
  return {
    ratio: Math.exp(mean),
    marginPercent: 100 * Math.expm1(margin),
    verdict: mean > margin ? "slower" : mean < -margin ? "faster" : "within the margin",
    roundRatios
  }
}
