/**
 * Decides whether two versions differ in a row, from the CPU times of their slices.
 *
 * In a virtual machine, one process can run at half its speed for ten slices while the others do not. Such noise only
 * adds time, so each version runs twice, and the lower time of each step counts. A median over the slices would remove
 * that noise too, but also a real cost that falls into few slices.
 */
import { median } from "../../cluster/closedLoop.ts"

/** Two builds compile and collect at different moments, which the controls cannot show. */
const marginMin = 0.05

/** The margin of one step, in median gaps between a process and its control. Normal noise needs 3.2 for 99%. */
const gapsPerMargin = 4

type Slices = ReadonlyArray<number>

/** The slices of a version's process and of its control. Both are empty if the version lacks the row. */
export type Timings = readonly [first: Slices, control: Slices]

export interface Comparison {
  /** The other version's time divided by this version's. */
  readonly timesFaster: number
  /** For this version and the other, the control's time divided by the first process's. Without noise it is 1. */
  readonly controls: ReadonlyArray<number>
  /** With 5, a ratio between 1 / 1.05 and 1.05 is no difference. */
  readonly marginPercent: number
  readonly verdict: "faster" | "slower" | "no difference" | "inconclusive"
}

const sumOf = (values: Slices): number => values.reduce((sum, value) => sum + value, 0)

/** A step has two slices, because the second reverses the order of the processes. */
const stepsOf = (timings: Timings) =>
  Array.from({ length: Math.ceil(timings[0].length / 2) }, (_, i) => {
    const both = timings.map((slices) => sumOf(slices.slice(2 * i, 2 * i + 2)))
    const ms = Math.min(...both)
    return { ms, gap: Math.max(...both) / ms - 1 }
  })

export const totalMsOf = (timings: Timings): number => sumOf(stepsOf(timings).map(({ ms }) => ms))

const marginOf = (timings: Timings): number => {
  const steps = stepsOf(timings)
  // For n steps of equal length, this is 1 / √n.
  const averaging = Math.hypot(...steps.map(({ ms }) => ms)) / totalMsOf(timings)
  return gapsPerMargin * median(steps.map(({ gap }) => gap)) * averaging
}

/** A flush or a full collection is one long step. The other version may reach its own only in the next row. */
const restsOnOneStep = (own: Timings, other: Timings): boolean => {
  const otherSteps = stepsOf(other)
  const differences = stepsOf(own).map(({ ms }, i) => ms - (otherSteps[i]?.ms ?? 0))
  const total = sumOf(differences)
  return differences.some((difference) => difference / total > 0.5)
}

const verdictOf = (own: Timings, other: Timings, timesFaster: number, margin: number): Comparison["verdict"] => {
  if (Math.max(timesFaster, 1 / timesFaster) <= 1 + margin) return "no difference"
  if (restsOnOneStep(own, other)) return "inconclusive"
  return timesFaster > 1 ? "faster" : "slower"
}

export const compare = (own: Timings, other: Timings): Comparison => {
  const timesFaster = totalMsOf(other) / totalMsOf(own)
  const margin = Math.max(marginMin, (marginOf(own) + marginOf(other)) / 2)
  return {
    timesFaster,
    controls: [own, other].map(([first, control]) => sumOf(control) / sumOf(first)),
    marginPercent: 100 * margin,
    verdict: verdictOf(own, other, timesFaster, margin)
  }
}
