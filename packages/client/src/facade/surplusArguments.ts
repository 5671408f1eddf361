/**
 * Refuses arguments that a call does not take, because ignoring a filter or a limit would read or change other rows
 * than the program means. The arguments that a method receives as a callback are not refused.
 */

import { terminalLine } from "@reefkv/wire"
import { invalidArgument, type KvError } from "../contract/KvError.ts"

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
 * The arguments that a call uses, or only their number. A call that uses two must pass them, or it cannot be the
 * callback of `forEach`.
 */
type Taken = number | ReadonlyArray<unknown>

/** Returns whether the value is an object literal. An event, an error or a socket is not. */
const isPlain = (value: unknown): value is object =>
  isObject(value) && (Object.getPrototypeOf(value) ?? Object.prototype) === Object.prototype

/**
 * For the methods without parameters that select no rows, returns whether the first argument looks like an option or a
 * group. `then`, an event or a test hook can pass them any other value. Returns undefined for other methods.
 */
const isMeantForListener = (where: string, first: unknown): boolean | undefined => {
  switch (where) {
    case "backupStatus":
    case "close":
    case "flushBackup":
      // These often follow a call that resolves with a row.
      return isPlain(first) && namesIn(first).every((name) => /^(force|timeout)/.test(name))
    case "stop":
      // The context of a hook contains objects or functions.
      return isPlain(first) && Object.values(first).every((value) => Object(value) !== value)
    case "counts":
    case "pause":
    case "resume":
    case "status":
      // A number that is too high for an exit code is a duration.
      if (typeof first === "number") return where === "pause" && first > 255
      return typeof first === "string" || Array.isArray(first) || isPlain(first)
    default:
      return undefined
  }
}

/**
 * The calls whose second argument is a limit or a time in other libraries. Ignoring it would give a wrong result, and it
 * cannot be told from the index that `Array.from` passes to a callback. So these calls refuse both.
 */
const limited: ReadonlySet<string> = new Set([
  "clear",
  "keyvStore",
  "list",
  "open",
  "patch",
  "resend",
  "scan",
  "update"
])

const isIndex = (where: string, value: unknown): boolean => typeof value === "number" && !limited.has(where)

/** Returns whether `all` has `value` at `key`, as in a callback of `map` or `forEach`. An undefined value is unknown. */
const isOfIteration = (value: unknown, key: unknown, all: unknown): boolean => {
  if (typeof all !== "object" || all === null || !(Symbol.iterator in all)) return false
  if ("has" in all && typeof all.has === "function") return all.has(key)
  return typeof key === "number" && key in all && (value === undefined || Object.is(Reflect.get(all, key), value))
}

/** Returns whether the value is what `map` and `forEach` of a Node stream pass after the item. */
const isOfStream = (value: unknown): boolean =>
  isPlain(value) && namesIn(value).length === 1 && Reflect.get(value, "signal") instanceof AbortSignal

const isOfEvent = (first: unknown, second: unknown): boolean =>
  first instanceof Event ||
  first instanceof Error ||
  (typeof first === "string" && /^SIG[A-Z\d]+$/.test(first) && typeof second === "number")

const countOf = (taken: Taken): number => (typeof taken === "number" ? taken : taken.length)

/** Returns whether the surplus arguments are those that an iteration, a promise or an event passes to a callback. */
export const isOfCallback = (where: string, taken: Taken, surplus: ReadonlyArray<unknown>): boolean => {
  const args = [...(typeof taken === "number" ? Array<unknown>(taken) : taken), ...surplus]
  const [first, second, third] = args
  if (args.length === 3 && isOfIteration(first, second, third)) return true
  if (countOf(taken) === 0) {
    // `Array.from({ length })` passes undefined and an index. After any other value, a number would be a limit.
    const isOfLength = args.length === 2 && first === undefined && typeof second === "number"
    return isOfLength || isOfEvent(first, second) || isMeantForListener(where, first) === false
  }
  // A watch that ignored a signal would never end.
  return args.length === 2 && (isIndex(where, second) || (where !== "watch" && isOfStream(second)))
}

/** The message must not contain the value of an argument, which may be a secret. */
const wrongSurplus = (
  where: string,
  taken: Taken,
  surplus: ReadonlyArray<unknown>,
  ttlAdvice?: string
): KvError | undefined => {
  if (surplus.length === 0 || surplus.every(isEmpty) || isOfCallback(where, taken, surplus)) return undefined
  const refusal = (problem: string) => invalidArgument(terminalLine(`${where}: ${problem}`))
  if (ttlAdvice !== undefined && surplus.flatMap(namesIn).some((name) => /^(ttl|expir)/i.test(name))) {
    return refusal(`this call cannot set a TTL, so nothing was written. ${ttlAdvice}`)
  }
  const count = countOf(taken)
  const at = count + surplus.findIndex((one) => !isEmpty(one)) + 1
  return refusal(
    `argument ${at} would be ignored, because this call takes ${count || "none"}. Remove it. A filter or a limit belongs in the options of the call that selects the rows, such as list({ where, limit }). If the method is a callback, wrap it in an arrow function`
  )
}

/**
 * Throws KvError if a call has surplus arguments. `surplus` holds the arguments after the `taken` arguments that the
 * call uses. A write passes `ttlAdvice`, which is the remedy for a surplus TTL option.
 */
export const checkSurplus = (
  where: string,
  taken: Taken,
  surplus: ReadonlyArray<unknown>,
  ttlAdvice?: string
): void => {
  const error = wrongSurplus(where, taken, surplus, ttlAdvice)
  if (error !== undefined) throw error
}

/** Like `checkSurplus`, but returns a rejected promise. Used by calls that return a promise and are not async functions. */
export const refusedSurplus = (
  where: string,
  taken: Taken,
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
      const error = args.length > count ? wrongSurplus(name, args.slice(0, count), args.slice(count)) : undefined
      if (error === undefined) return call(...args)
      if (synchronous.has(name)) throw error
      return Promise.reject(error)
    })
  }
  return calls
}
