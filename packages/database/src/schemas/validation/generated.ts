/**
 * Tells constant values, values from the clock and random values apart. Schema libraries hide their functions, so only
 * the results can tell. A function is random if two calls in the same millisecond give different values.
 */
import { copyOf } from "../../format/values.ts"
import type { ValueSource } from "../structure/valueSources.ts"
import { andThen } from "../tree/Schema.ts"
import { isEqual, orElse } from "../values/compare.ts"
import { differenceOf, differencesOf } from "../values/differenceOf.ts"
import { valueAt } from "../values/paths.ts"
import { awaited, run, type Steps } from "./steps.ts"

/** The clock that the program's functions see. It can differ from the `Clock` of the database. */
export const nowMs = (): number => {
  const { now } = Date
  return now()
}

const dayMs = 86_400_000
/** From today's date in any time zone to a deadline in two years. */
const nearMs = { before: 2 * dayMs, after: 732 * dayMs }

/** Returns whether the value has a time near the present: a date, its ISO text, or a Unix time. */
export const hasNearTime = (value: unknown, { after, before } = nearMs): boolean => {
  const isNear = (ms: number) => nowMs() - before <= ms && ms <= nowMs() + after
  if (value instanceof Date) return isNear(value.getTime())
  if (typeof value === "string") return /^\d{4}-\d\d-\d\d/.test(value) && isNear(Date.parse(value))
  if (typeof value === "number" || typeof value === "bigint")
    return isNear(Number(value)) || isNear(Number(value) * 1000)
  return (
    typeof value === "object" &&
    value !== null &&
    Object.values(value).some((one) => hasNearTime(one, { after, before }))
  )
}

/** Splits a time into its numbers and the text around them. */
const digitsOf = (time: unknown): readonly [text: string, numbers: string] => {
  const text = String(time instanceof Date ? time.getTime() : time)
  return [text.replace(/\d+/g, "0"), text.replace(/\d+/g, (digits) => digits.padStart(24, "0"))]
}

/**
 * Returns whether three values in a row can be readings of one clock: the second equals one of the others, or lies
 * between them. Unlike a comparison of two values, this holds however slow the schema is, and whenever the clock ticks.
 */
export const isBetween = (first: unknown, second: unknown, third: unknown): boolean =>
  differencesOf(first, second).every((path) => {
    const [a, b, c] = [valueAt(first, path), valueAt(second, path), valueAt(third, path)]
    if (isEqual(b, c)) return true
    if (typeof a === "number" && typeof b === "number" && typeof c === "number")
      return (a < b && b < c) || (a > b && b > c)
    const [x, y, z] = [digitsOf(a), digitsOf(b), digitsOf(c)]
    return x[0] === y[0] && y[0] === z[0] && x[1] !== y[1] && y[1] !== z[1] && x[1] < y[1] === y[1] < z[1]
  })

/** The most pairs of calls that a tick of the clock may separate. A slow function is then judged by `isBetween`. */
const ticksMax = 8

export type RandomPath = ReadonlyArray<string> | undefined | Promise<ReadonlyArray<string> | undefined>

/**
 * Calls `make` again, and returns the path of a random part of its results, if there is one. `first` is the result of a
 * call that began at `startMs`, and `earlier` has the results before it.
 */
export const randomPathOf = (
  make: () => unknown,
  first: unknown,
  startMs: number,
  earlier: ReadonlyArray<unknown> = []
): RandomPath => {
  const nextMs = nowMs()
  return andThen(make(), (next) => {
    const path = differenceOf(first, next)
    if (path === undefined || nowMs() === startMs) return path
    const values = [...earlier, first, next]
    if (values.length <= ticksMax) return randomPathOf(make, next, nextMs, values.slice(0, -1))
    return values.slice(2).every((third, at) => isBetween(values[at], values[at + 1], third)) ? undefined : path
  })
}

/** The comparisons of a default. One with two equally likely values is mistaken for a constant once in 65,536 times. */
const comparisonsMax = 16

export interface Sample {
  readonly kind: "constant" | "clock" | "random"
  readonly value: unknown
}

function* sampled(make: () => unknown): Steps<Sample> {
  const values: Array<unknown> = []
  while (values.length < comparisonsMax) {
    const startMs = nowMs()
    const value = yield* awaited(make())
    if (value === undefined || value === null) return { kind: "constant", value }
    values.push(orElse(() => copyOf(value), value))
    if (yield* awaited(randomPathOf(make, value, startMs))) return { kind: "random", value: values[0] }
  }
  const [value] = values
  return { kind: hasNearTime(value) || !isEqual(value, values.at(-1)) ? "clock" : "constant", value }
}

/** Calls the source's default several times. Returns a promise only if the default is asynchronous. */
export const sampleOfDefault = ({ make }: ValueSource): Sample | Promise<Sample> => run(sampled(() => make?.()))
