/**
 * Rewrites errors and events so that they name a stored key as the program does, such as `users[1]`, instead of showing
 * its bytes. The errors of calls, watches and transactions pass through here, and so do all events.
 */
import { withNamesOfKeys } from "../format/keysInText.ts"
import { describeStored } from "../format/layout.ts"
import { CollectionError, KvError } from "./errors.ts"
import { describeQueueRow } from "./groupNames.ts"

/** The most errors in a chain of causes that are rewritten. A chain can be a cycle. */
const causesMax = 8

const nameOf = (key: Uint8Array): string | undefined => {
  const row = describeStored(key)
  return row && (describeQueueRow(key) ?? row)
}

export const namedText = (text: string): string => withNamesOfKeys(text, nameOf)

/** Changes the error in place, so that it keeps its class and its fields. Errors of the program stay as they are. */
export const named = <Thrown>(thrown: Thrown): Thrown => {
  let error: unknown = thrown
  for (let depth = 0; depth < causesMax && (error instanceof KvError || error instanceof CollectionError); depth++) {
    const { message, stack } = error
    const text = namedText(message)
    if (text !== message) Object.assign(error, { message: text, stack: stack?.replace(message, () => text) })
    error = error.cause
  }
  return thrown
}

export const throwNamed = (error: unknown): never => {
  throw named(error)
}
