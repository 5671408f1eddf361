/**
 * Detects arguments that a call does not use. They cause a warning instead of an error, because a program written for
 * an earlier release may pass them without harm.
 */
import { invalidArgument } from "@reefkv/network-client/internal"
import { terminalLine } from "@reefkv/wire"

const warningsMax = 256
const warned = new Set<string>()

/** Prints each warning once. The text must not contain the value of an argument, which may be a secret. */
export const warnOfArgument = (where: string, problem: string): void => {
  const text = terminalLine(`reefkv: ${where}: ${problem}`)
  if (warned.has(text) || warned.size >= warningsMax) return
  warned.add(text)
  process.emitWarning(text)
}

/**
 * Returns whether the value can be an options object. A URL, a promise or a Map cannot: it has no own properties, so it
 * would silently count as empty options.
 */
export const isObject = (value: unknown): value is object => Object.prototype.toString.call(value) === "[object Object]"

export const warnOfUnknown = (where: string, options: unknown, known: ReadonlyArray<string>): void => {
  if (options === undefined) return
  const unknown = isObject(options) ? Object.keys(options).filter((name) => !known.includes(name)) : undefined
  if (unknown?.length === 0) return
  const what =
    unknown === undefined ? `a ${typeof options} in place of the options` : `the option ${unknown.join(", ")}`
  warnOfArgument(where, `${what} is not used; valid options are ${known.join(", ")}`)
}

/** The methods that programs pass as callbacks to event emitters and test hooks. */
const listeners: ReadonlyArray<string> = ["close", "stop"]
/**
 * The calls that take a numeric limit or delay in other libraries. A surplus number gets a warning here, and is not
 * mistaken for a callback's index.
 */
const takeNumberElsewhere: ReadonlyArray<string> = ["clear", "list", "resend", "scan"]

/**
 * Returns whether the surplus arguments look like those that `map`, `forEach`, `Array.from`, an event or a test hook
 * passes to a callback.
 */
const isOfCallback = (where: string, taken: number, surplus: ReadonlyArray<unknown>): boolean => {
  const last = surplus.at(-1)
  if (typeof last === "object" && last !== null && Symbol.iterator in last) return taken + surplus.length === 3
  if (listeners.includes(where)) return !isObject(last) || Object.values(last).some((value) => Object(value) === value)
  return taken === 1 && typeof last === "number" && !takeNumberElsewhere.includes(where)
}

const namesIn = (value: unknown): ReadonlyArray<string> =>
  isObject(value) ? Object.entries(value).flatMap(([name, one]) => (one === undefined ? [] : [name])) : []

/**
 * Warns if a call has unused arguments. `surplus` holds the arguments after the `taken` arguments that the call uses. A
 * write passes `ttlAdvice`. A surplus TTL option then throws instead, because the data would stay although the program
 * relies on its expiry.
 */
export const checkSurplus = (
  where: string,
  taken: number,
  surplus: ReadonlyArray<unknown>,
  ttlAdvice?: string
): void => {
  if (surplus.length === 0 || isOfCallback(where, taken, surplus)) return
  const names = surplus.flatMap(namesIn)
  if (names.length === 0 && surplus.every((one) => one === undefined || isObject(one))) return
  if (ttlAdvice !== undefined && names.some((name) => /^(ttl|expir)/i.test(name))) {
    throw invalidArgument(terminalLine(`${where}: this call cannot set a TTL, so nothing was written. ${ttlAdvice}`))
  }
  warnOfArgument(where, `argument ${taken + 1} is not used; this call takes ${taken === 0 ? "none" : taken}`)
}

/**
 * Adds `checkSurplus` to the methods named in `taken`, which must not use `this`. This costs a closure per method, so
 * hot paths call `checkSurplus` directly.
 */
export const checkingSurplus = <A extends object>(
  calls: A,
  taken: { readonly [Name in keyof NoInfer<A>]?: number }
): A => {
  for (const [name, count = 0] of Object.entries<number | undefined>(taken)) {
    const call: unknown = Reflect.get(calls, name)
    if (typeof call !== "function") throw new Error(`${name} is not a method`)
    Reflect.set(calls, name, (...args: ReadonlyArray<unknown>): unknown => {
      if (args.length > count) checkSurplus(name, count, args.slice(count))
      return call(...args)
    })
  }
  return calls
}
