/**
 * Adds the program's lines to the stack of an error. Most errors arise in a later event-loop tick, where the stack has only
 * ReefKV's functions. A runtime knows which functions await a promise, so a call that succeeds captures nothing.
 */
import { localProcess } from "@reefkv/client/internal"
import { CollectionError, KvError } from "./errors.ts"
import { onProgramCall } from "./programCalls.ts"

/** An error passes through nested transactions and locks, and each of them adds its caller. */
const callersMax = 4

/** How many callers the stack of an error has. */
const callers = new WeakMap<Error, number>()

/**
 * Every call of a program passes here, so it is also counted for the budget of the event-loop tick (CallBudget.ts of the client).
 * `passesOn`: the error must stay the same object, because it is that of a transaction or of a function of the program.
 */
export const withCaller = async <A>(call: Promise<A>, passesOn = false): Promise<A> => {
  onProgramCall()
  try {
    const result = await (localProcess.budget?.limited(call) ?? call)
    if (Array.isArray(result)) localProcess.budget?.onRows(result.length)
    return result
  } catch (thrown) {
    if (!(thrown instanceof KvError || thrown instanceof CollectionError)) throw thrown
    // Calls that have shared a request fail with one error.
    const error = callers.has(thrown) && !passesOn ? copyOfError(thrown) : thrown
    const count = callers.get(error) ?? 0
    if (count === 0) ownStacks.set(error, error.stack)
    callers.set(error, count + 1)
    const added = framesOf(new Error().stack).slice(1)
    const known = framesOf(error.stack)
    if (count < callersMax && !added.every((frame) => known.includes(frame))) {
      Reflect.set(error, "stack", [error.stack, ...added].join("\n"))
    }
    throw error
  }
}

/** The stacks without callers. */
const ownStacks = new WeakMap<Error, string | undefined>()

/** The copy has the stack without the lines of callers. */
export const copyOfError = (error: Error): Error => {
  const copy: Error = Object.setPrototypeOf(new Error(), Object.getPrototypeOf(error))
  const stack = { value: ownStacks.get(error) ?? error.stack, configurable: true, writable: true }
  return Object.defineProperties(copy, { ...Object.getOwnPropertyDescriptors(error), stack })
}

const framesOf = (stack = ""): ReadonlyArray<string> => stack.split("\n").filter((line) => line.startsWith("    at "))
