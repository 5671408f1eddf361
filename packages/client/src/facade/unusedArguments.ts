/** Arguments that a call cannot use. They get a warning, because a released program may pass them without harm. */
import { invalidArgument } from "@reefkv/network-client/internal"
import { terminalLine } from "@reefkv/wire"

const warningsMax = 256
const warned = new Set<string>()

/** Prints each text once. It must not have the value of an argument, which may be a secret. */
export const warnOfArgument = (where: string, problem: string): void => {
  const text = terminalLine(`reefkv: ${where}: ${problem}`)
  if (warned.has(text) || warned.size >= warningsMax) return
  warned.add(text)
  process.emitWarning(text)
}

/** A URL, a promise or a map has no properties of its own, so it would count as empty options. */
export const isObject = (value: unknown): value is object => Object.prototype.toString.call(value) === "[object Object]"

export const warnOfUnknown = (where: string, options: unknown, known: ReadonlyArray<string>): void => {
  if (options === undefined) return
  const unknown = isObject(options) ? Object.keys(options).filter((name) => !known.includes(name)) : undefined
  if (unknown?.length === 0) return
  const what =
    unknown === undefined ? `a ${typeof options} in place of the options` : `the option ${unknown.join(", ")}`
  warnOfArgument(where, `${what} is not used; valid options are ${known.join(", ")}`)
}

/** Programs give these methods to events and test hooks. */
const listeners: ReadonlyArray<string> = ["close", "stop"]
/** In other libraries such calls take a limit or a delay as a number. */
const takeNumberElsewhere: ReadonlyArray<string> = ["clear", "list", "resend", "scan"]

/** What `map`, `forEach`, `Array.from`, an event or a test hook passes to its callback. */
const isOfCallback = (where: string, taken: number, surplus: ReadonlyArray<unknown>): boolean => {
  const last = surplus.at(-1)
  if (typeof last === "object" && last !== null && Symbol.iterator in last) return taken + surplus.length === 3
  if (listeners.includes(where)) return !isObject(last) || Object.values(last).some((value) => Object(value) === value)
  return taken === 1 && typeof last === "number" && !takeNumberElsewhere.includes(where)
}

const namesIn = (value: unknown): ReadonlyArray<string> =>
  isObject(value) ? Object.entries(value).flatMap(([name, one]) => (one === undefined ? [] : [name])) : []

/**
 * `surplus` follows the `taken` arguments of the call. A write has `ttlAdvice`, and then a TTL is refused: the data would stay
 * although the program relies on its expiry.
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

/** Adds `checkSurplus` to the methods in `taken`, which must not use `this`. It costs a closure each, so hot paths check themselves. */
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
