/** The collections of the tests of references. */
import { collection, unchecked } from "../../../../reefkv/src/index.ts"

export const define = (name: string, options = {}) =>
  collection(name, { key: [Number], value: unchecked(), ...options })

export const teams = define("teams")
export const usersWith = (options = {}) =>
  define("users", { index: ["team"], references: [{ on: "team", to: teams }], ...options })
export const users = usersWith()
/** The same collection in a program that declares no reference. */
export const plainUsers = define("users", { index: ["team"] })
export const nodes = define("nodes", { index: ["up"], references: [{ on: "up", to: "self" }] })

export const errorOf = (call: Promise<unknown>) =>
  call.then(
    () => undefined,
    (error) => error
  )
export const outcome = (call: Promise<unknown>): Promise<string> =>
  call.then(
    () => "ok",
    (error) => error.reason ?? String(error)
  )
