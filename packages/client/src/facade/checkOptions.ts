/**
 * Checks option objects at run time, for untyped programs. Otherwise a misspelt option would be ignored, and `open({
 * dir: "data" })` would keep all data in memory.
 */

import { looksSecret, shown, terminalLine, textOf } from "@reefkv/wire"
import { invalidArgument, type KvError } from "../contract/KvError.ts"
import { isObject } from "./surplusArguments.ts"

/** Returns the error for invalid options, or undefined if they are valid. The message begins with `where`. */
export const wrongOptions = (where: string, options: unknown, known: ReadonlyArray<string>): KvError | undefined => {
  if (!isObject(options)) {
    const given = !Array.isArray(options) && looksSecret(textOf(options)) ? "a key or a token" : shown(options)
    return errorIn(where, `the options must be an object with ${known.join(", ")}, got ${given}`)
  }
  const unknown = Object.keys(options).filter((option) => !known.includes(option))
  if (unknown.length === 0) return wrongType(where, options)
  return errorIn(where, `unknown option ${unknown.join(", ")}; valid options are ${known.join(", ")}`)
}

export const checkOptions = (where: string, options: unknown, known: ReadonlyArray<string>): void => {
  const error = wrongOptions(where, options, known)
  if (error !== undefined) throw error
}

const errorIn = (where: string, problem: string): KvError => invalidArgument(terminalLine(`${where}: ${problem}`))

/**
 * The expected types of the options that are not checked anywhere else. A wrong type is refused, because the string
 * "false" from an environment variable would count as true.
 */
const types: ReadonlyMap<string, string> = new Map([
  ...["atomic", "fromReplicas", "keysOnly", "previousEnded", "reverse"].map((name) => [name, "boolean"] as const),
  ...["onCertificateWarning", "onClockWarning", "onDamage", "onEvent", "onStoreWarning", "onWatchWarning"].map(
    (name) => [name, "function"] as const
  )
])

const wrongType = (where: string, options: object): KvError | undefined => {
  for (const name in options) {
    const type = types.get(name)
    const found = typeof Reflect.get(options, name)
    if (type === undefined || found === type || found === "undefined") continue
    return errorIn(where, `${name} must be a ${type}, got ${found}`)
  }
  return undefined
}
