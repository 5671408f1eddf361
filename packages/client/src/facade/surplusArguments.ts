/**
 * Refuses arguments that a call does not take, because ignoring a filter or a limit would read or change other rows
 * than the program means. The arguments that a method receives as a callback are not refused.
 */
import { invalidArgument, type KvError } from "@reefkv/network-client/internal"
import { terminalLine } from "@reefkv/wire"

/**
 * Returns whether the value can be an options object. A URL, a promise or a Map cannot: it has no own properties, so it
 * would silently count as empty options.
 */
export const isObject = (value: unknown): value is object => Object.prototype.toString.call(value) === "[object Object]"

const namesIn = (value: unknown): ReadonlyArray<string> =>
  isObject(value) ? Object.entries(value).flatMap(([name, one]) => (one === undefined ? [] : [name])) : []

const isEmpty = (value: unknown): boolean =>
  value === undefined || value === null || (isObject(value) && namesIn(value).length === 0)

/**
 * The methods without parameters that select no rows. `then`, an event or a test hook can pass them any value, so they
 * ignore their arguments.
 */
const listeners: ReadonlySet<string> = new Set([
  "backupStatus",
  "close",
  "counts",
  "flushBackup",
  "pause",
  "resume",
  "status",
  "stop"
])

/**
 * The calls whose second argument is a limit or a time in other libraries, each with the highest index that it can get
 * next as a callback. `Array.from` and iterators count up from 0, so a higher number is not an index.
 */
const nextIndexes = new Map(["clear", "keyvStore", "list", "open", "resend", "scan"].map((where) => [where, 0]))

const isIndex = (where: string, value: unknown): boolean => {
  if (typeof value !== "number") return false
  const next = nextIndexes.get(where)
  if (value === next) nextIndexes.set(where, next + 1)
  return next === undefined || value <= next
}

const isOfEvent = (value: unknown): boolean =>
  value instanceof Event || value instanceof Error || (typeof value === "string" && /^SIG[A-Z\d]+$/.test(value))

/** Returns whether the surplus arguments are those that an iteration, a promise or an event passes to a callback. */
export const isOfCallback = (where: string, taken: number, surplus: ReadonlyArray<unknown>): boolean => {
  // `pause({ group })` is not a callback's call, and would pause all groups.
  if (listeners.has(where)) return !namesIn(surplus[0]).includes("group") || (where !== "pause" && where !== "resume")
  const [count, last] = [taken + surplus.length, surplus.at(-1)]
  if (count === 3 && typeof last === "object" && last !== null && Symbol.iterator in last) return true
  return (count === 2 && isIndex(where, last)) || (taken === 0 && isOfEvent(surplus[0]))
}

/** The message must not contain the value of an argument, which may be a secret. */
const wrongSurplus = (
  where: string,
  taken: number,
  surplus: ReadonlyArray<unknown>,
  ttlAdvice?: string
): KvError | undefined => {
  if (surplus.length === 0 || surplus.every(isEmpty) || isOfCallback(where, taken, surplus)) return undefined
  const refusal = (problem: string) => invalidArgument(terminalLine(`${where}: ${problem}`))
  if (ttlAdvice !== undefined && surplus.flatMap(namesIn).some((name) => /^(ttl|expir)/i.test(name))) {
    return refusal(`this call cannot set a TTL, so nothing was written. ${ttlAdvice}`)
  }
  const at = taken + surplus.findIndex((one) => !isEmpty(one)) + 1
  return refusal(
    `argument ${at} would be ignored, because this call takes ${taken === 0 ? "none" : taken}. Remove it. A filter or a limit belongs in the options of the call that selects the rows, such as list({ where, limit }). If the method is a callback, wrap it in an arrow function`
  )
}

/**
 * Throws KvError if a call has surplus arguments. `surplus` holds the arguments after the `taken` arguments that the
 * call uses. A write passes `ttlAdvice`, which is the remedy for a surplus TTL option.
 */
export const checkSurplus = (
  where: string,
  taken: number,
  surplus: ReadonlyArray<unknown>,
  ttlAdvice?: string
): void => {
  const error = wrongSurplus(where, taken, surplus, ttlAdvice)
  if (error !== undefined) throw error
}

/** Like `checkSurplus`, but returns a rejected promise. Used by calls that return a promise and are not async functions. */
export const refusedSurplus = (
  where: string,
  taken: number,
  surplus: ReadonlyArray<unknown>
): Promise<never> | undefined => {
  const error = wrongSurplus(where, taken, surplus)
  return error && Promise.reject(error)
}

/** The methods given to `checkingSurplus` that return no promise, and therefore throw. */
const synchronous: ReadonlySet<string> = new Set([
  "consume",
  "counters",
  "dead",
  "delayed",
  "in",
  "live",
  "running",
  "scan",
  "snapshot",
  "waiting",
  "watch"
])

/**
 * Adds the check of surplus arguments to the methods named in `taken`, which must not use `this`. This costs a closure
 * per method, so hot paths call `checkSurplus` directly.
 */
export const checkingSurplus = <A extends object>(
  calls: A,
  taken: { readonly [Name in keyof NoInfer<A>]?: number }
): A => {
  for (const [name, count = 0] of Object.entries<number | undefined>(taken)) {
    const call: unknown = Reflect.get(calls, name)
    if (typeof call !== "function") throw new Error(`${name} is not a method`)
    Reflect.set(calls, name, (...args: ReadonlyArray<unknown>): unknown => {
      const error = args.length > count ? wrongSurplus(name, count, args.slice(count)) : undefined
      if (error === undefined) return call(...args)
      if (synchronous.has(name)) throw error
      return Promise.reject(error)
    })
  }
  return calls
}
