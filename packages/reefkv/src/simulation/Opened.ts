/**
 * Implements `open` and `connect` in a simulated process. Programs keep the result in a module variable, which all
 * simulated processes, restarts and runs share. The result is therefore a handle, which forwards each call to a
 * database of the process that is currently running. `open` itself has no effect on the simulated world, because a
 * program may call it only in the first run.
 */

import { type Database, KvError } from "@reefkv/database"
import type { CommonOptions } from "../open/CommonOptions.ts"
import { Driver } from "./Driver.ts"
import { Incarnation } from "./Incarnation.ts"
import { narrated } from "./narrated.ts"

/** For each run, the one directory or address that its simulated cluster stands for. */
const locationOf = new WeakMap<Driver, string>()

export const openSimulated = (call: string, location: string | undefined, options: CommonOptions): Database => {
  const { name, surroundings } = caller()
  if (location === undefined) {
    const problem =
      `${name} has called ${call}. Without a directory or an address, that database would belong to one process and get no ` +
      "faults. Give it any name, or pass the db of the process to your code"
    throw surroundings.driver.fail("not-simulated", problem)
  }
  const handle = handleOf((incarnation) => {
    const { driver } = incarnation.surroundings
    const first = locationOf.get(driver) ?? location
    if (first !== location) {
      const problem = `${incarnation.name} uses the databases ${first} and ${location}, but a simulation has only one`
      throw driver.fail("not-simulated", problem)
    }
    locationOf.set(driver, location)
    return narrated(incarnation, incarnation.connectAgain(options))
  })
  surroundings.globals.onHandle(handle)
  return handle
}

const caller = (): Incarnation => {
  const current = Driver.active?.current
  if (current instanceof Incarnation) return current
  const message = "simulate: this database was opened in a simulation, and is used after it. Open the database again"
  throw new KvError({ reason: "closed", message })
}

/**
 * Returns a proxy that forwards to a separate target for each start of a process. `make` creates that target on first
 * use.
 */
const handleOf = <A extends object>(make: (incarnation: Incarnation) => A): A => {
  const made = new WeakMap<Incarnation, A>()
  const of = (incarnation: Incarnation): A => made.getOrInsertComputed(incarnation, () => make(incarnation))
  const get = (_: object, name: string | symbol): unknown => {
    // `await` reads `then` to detect a promise, even after the run has ended.
    if (name === "then") return undefined
    // Allow `close` after the run has ended, because a test's own clean-up may call it.
    if (name === "close" && Driver.active === undefined) return async () => {}
    const memberOf = (incarnation: Incarnation): unknown => Reflect.get(of(incarnation), name)
    const member = memberOf(caller())
    if (name === "raw") return handleOf((incarnation) => memberOf(incarnation) as object)
    if (typeof member !== "function") return member
    const callIn = (incarnation: Incarnation, args: ReadonlyArray<unknown>): object =>
      Reflect.apply(memberOf(incarnation) as () => object, of(incarnation), args)
    return (...args: ReadonlyArray<unknown>) => {
      if (name !== "in") return callIn(caller(), args)
      // Return a handle for a table too, because programs also keep tables in variables. Create the first table now, so
      // that an invalid definition still throws at once.
      const table = callIn(caller(), args)
      const first = caller()
      return handleOf((incarnation) => (incarnation === first ? table : callIn(incarnation, args)))
    }
  }
  // The cast is safe, because the proxy forwards every member to a target of the type `A`.
  return new Proxy({}, { get }) as A
}
