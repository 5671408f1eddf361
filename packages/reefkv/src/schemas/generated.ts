/** Finds out whether a default or a migration generates its value from chance, a counter or the time, by running it again. */
import { eachElement } from "@reefkv/format/internal"
import { isEqual } from "./compare.ts"
import { isFields } from "./withDefaults.ts"

export type Path = ReadonlyArray<string>

/** A choice between two values goes unnoticed in so many runs once in 65,536 times. */
export const thoroughRuns = 16
/** It changes each part of a date, from the year to the millisecond. */
const shiftMs = 400 * 86_400_000 + 3_661_001

/** Continues without a promise unless `value` is one. */
export const andThen = <A, B>(value: A | Promise<A>, next: (value: A) => B | Promise<B>): B | Promise<B> =>
  value instanceof Promise ? value.then(next) : next(value)

/** Two runs in a row see the same date, so one run gets another. Only the synchronous part of `run` sees it. */
const atAnotherTime = (run: () => unknown): unknown => {
  const real = Date
  let aheadMs = shiftMs
  const now = () => real.now() + aheadMs
  const shifted = new Proxy(real, {
    construct: (target, args, made) => Reflect.construct(target, args.length === 0 ? [now()] : args, made),
    get: (target, name) => (name === "now" ? now : Reflect.get(target, name))
  })
  Reflect.set(globalThis, "Date", shifted)
  try {
    return run()
  } finally {
    aheadMs = 0
    Reflect.set(globalThis, "Date", real)
  }
}

/** Finds a rare choice, such as a trial for one user in a hundred. Only the first draw is fixed, so a loop that draws again ends. */
const withFirstDraw =
  (draw: number) =>
  (run: () => unknown): unknown => {
    const { random } = Math
    const draws = [draw]
    Reflect.set(Math, "random", () => draws.pop() ?? random())
    try {
      return run()
    } finally {
      draws.length = 0
      Reflect.set(Math, "random", random)
    }
  }

/** The conditions of the last runs, from the last one backwards. */
const lastRuns = [atAnotherTime, withFirstDraw(0), withFirstDraw(1 - Number.EPSILON)]
const asUsual = (run: () => unknown): unknown => run()

/** An absent part is no difference: a check of the schema can fail at another time, and then no default is added. */
const differenceOf = (a: unknown, b: unknown): Path | undefined => {
  if (b === undefined || isEqual(a, b)) return undefined
  const areArrays = Array.isArray(a) && Array.isArray(b) && a.length === b.length
  if (!areArrays && !(isFields(a) && isFields(b))) return []
  for (const [name, part] of Object.entries(a as object)) {
    const path = differenceOf(part, Reflect.get(b as object, name))
    if (path !== undefined) return [areArrays ? eachElement : name, ...path]
  }
  return undefined
}

/**
 * The path at which one of `runs` further results differs from `first`. The last of several runs is at another time, so a
 * generator of ordered ids, which remembers the time, is found before it sees a wrong one.
 */
export const changeIn = (
  first: unknown,
  run: () => unknown,
  runs: number,
  done = 0
): Path | undefined | Promise<Path | undefined> =>
  done === runs
    ? undefined
    : andThen(
        done === 0 ? run() : (lastRuns[runs - 1 - done] ?? asUsual)(run),
        (next) => differenceOf(first, next) ?? changeIn(first, run, runs, done + 1)
      )

/** A module's named imports keep the real functions, so `randomInt` of `node:crypto` cannot be watched. */
const sourcesOfChance = (): ReadonlyArray<readonly [owner: object, name: string]> => [
  [Math, "random"],
  [crypto, "getRandomValues"],
  [crypto, "randomUUID"]
]

/**
 * Finds the defaults that further runs can miss: one that draws a random number but seldom changes its result, and
 * `default(Date.now)`, which holds the real function that `atAnotherTime` cannot replace.
 */
export const usesClockOrChance = (make: () => unknown): boolean => {
  let hasDrawn = false
  const restores = sourcesOfChance().map(([owner, name]) => {
    const own = Object.getOwnPropertyDescriptor(owner, name)
    const draw: (...args: ReadonlyArray<unknown>) => unknown = Reflect.get(owner, name)
    const value = (...args: ReadonlyArray<unknown>) => {
      hasDrawn = true
      return draw.apply(owner, [...args])
    }
    Reflect.defineProperty(owner, name, { value, configurable: true, writable: true })
    return () => (own === undefined ? Reflect.deleteProperty(owner, name) : Reflect.defineProperty(owner, name, own))
  })
  try {
    const { now } = Date
    const [before, made, after] = [now(), make(), now()]
    return hasDrawn || (typeof made === "number" && before <= made && made <= after)
  } finally {
    for (const restore of restores) restore()
  }
}

/**
 * Starts to watch the clock that a schema sees. The result ends that, and tells whether a value is a time from in between: a date,
 * its ISO text, or Unix milliseconds or seconds.
 */
export const watchClock = (): (() => (value: unknown) => boolean) => {
  const { now } = Date
  const from = now()
  return () => {
    const to = now()
    const isWithin = (ms: number) => from <= ms && ms <= to
    return (value) => {
      if (value instanceof Date) return isWithin(value.getTime())
      if (typeof value === "string") return value[10] === "T" && isWithin(Date.parse(value))
      return typeof value === "number" && (isWithin(value) || (Math.floor(from / 1000) <= value && value <= to / 1000))
    }
  }
}
