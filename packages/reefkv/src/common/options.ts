/** Checks of options for programs without types, which get no error from the compiler for a misspelt one. */

import { shown } from "@reefkv/format"
import { looksSecret } from "@reefkv/wire"
import { errorIn } from "./errors.ts"

/** `where` begins the message. */
export const checkOptions = (where: string, options: unknown, known: ReadonlyArray<string>): void => {
  const invalid = (problem: string) => errorIn(where, problem)
  if (!isObject(options)) {
    const given = typeof options === "string" && looksSecret(options) ? "a key or a token" : shown(options)
    throw invalid(`the options must be an object with ${known.join(", ")}, this is ${given}`)
  }
  const unknown = Object.keys(options).filter((option) => !known.includes(option))
  if (unknown.length > 0) throw invalid(`unknown option ${unknown.join(", ")}; there are ${known.join(", ")}`)
}

/** A URL, a promise or a map has no properties of its own, so it would count as empty options. */
const isObject = (value: unknown): value is object => Object.prototype.toString.call(value) === "[object Object]"
