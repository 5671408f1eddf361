/** Decides whether two versions differ in a row, from the CPU times of their slices. */

/** Two builds compile and collect at different moments, which the control cannot show. */
const marginMin = 0.05

/** For 99% confidence. */
const standardErrors = 2.6

export interface Comparison {
  /** The other version's time divided by the mean of this version and its control. */
  readonly timesFaster: number
  /** The control's time divided by this version's. Without noise it is 1. */
  readonly control: number
  /** With 5, a ratio between 1 / 1.05 and 1.05 is no difference. */
  readonly marginPercent: number
  readonly verdict: "faster" | "slower" | "no difference"
}

type Slices = ReadonlyArray<number>

export const sumOf = (values: Slices): number => values.reduce((sum, value) => sum + value, 0)

/** Compares sums, because a median would miss a cost that falls into few slices. */
export const compare = (own: Slices, control: Slices, other: Slices): Comparison => {
  const meanMs = (sumOf(own) + sumOf(control)) / 2
  const timesFaster = sumOf(other) / meanMs
  const offset = Math.abs(sumOf(own) - sumOf(control)) / meanMs
  // A difference from the mean of two processes has three quarters of the variance of a difference from one.
  const standardError = (Math.sqrt(3 / 4) * Math.hypot(...own.map((ms, i) => ms - control[i]!))) / meanMs
  const margin = Math.max(marginMin, 1.5 * offset, standardErrors * standardError)
  return {
    timesFaster,
    control: sumOf(control) / sumOf(own),
    marginPercent: 100 * margin,
    verdict: timesFaster > 1 + margin ? "faster" : 1 / timesFaster > 1 + margin ? "slower" : "no difference"
  }
}
