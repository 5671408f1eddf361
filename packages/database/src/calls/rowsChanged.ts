/**
 * Builds the errors of calls that commit in several transactions. Such an error reports the number of committed rows in
 * `rowsChanged`.
 */

import { KvError, partlyWritten } from "@reefkv/client"
import { counted } from "@reefkv/wire"
import { CollectionError } from "../errors/errors.ts"
import { copyOfError } from "./callerStack.ts"

/**
 * The errors on which this module has set `rowsChanged`. On any other thrown object, a property of that name belongs to
 * the program.
 */
const withCount = new WeakSet<object>()

/** Sets `rowsChanged` on the thrown value itself, if that is possible, and returns the value. */
export const withRowsChanged = (error: unknown, count: number): unknown => {
  if (typeof error !== "object" || error === null) return error
  const isOurs = error instanceof KvError || error instanceof CollectionError || withCount.has(error)
  if (!isOurs && "rowsChanged" in error) return error
  // Remove an outdated count, because a program can throw the same object repeatedly. Both `Reflect` calls do nothing
  // if the object is frozen.
  if (count === 0) Reflect.deleteProperty(error, "rowsChanged")
  else
    Reflect.defineProperty(error, "rowsChanged", { value: count, configurable: true, enumerable: true, writable: true })
  withCount.add(error)
  return error
}

/**
 * Returns the error to throw after `count` rows were committed. `done` describes the committed work, and is added to
 * the message. A value that the program has thrown keeps its identity and its message.
 */
export const afterPart = (error: unknown, count: number, done: string): unknown => {
  if (error instanceof KvError) return count === 0 ? error : partlyWritten(error, done, count)
  if (!(error instanceof CollectionError)) return withRowsChanged(error, count)
  // Copy an `other-shape` error: all calls that wait for the same shape fail with one error object, but each call has
  // its own count.
  const own = error.reason === "other-shape" ? copyOfError(error) : error
  Reflect.set(own, "message", `${error.message}; ${done}`)
  return withRowsChanged(own, count)
}

/** The error of a `clear` whose earlier steps have deleted rows. */
export const afterDeletes = (error: unknown, count: number): unknown =>
  count === 0
    ? error
    : afterPart(
        error,
        count,
        `${counted(count, "row was", "rows were")} deleted before that; call clear again for the others`
      )

/**
 * Returns the error of a schema change that has rewritten `count` rows. Repeating such a call is always safe, so the
 * error keeps its reason. The error is copied, because other calls that wait for the same work may share it.
 */
export const afterRewrites = (error: unknown, count: number): unknown => {
  const mayBeShared = error instanceof KvError || error instanceof CollectionError
  return withRowsChanged(mayBeShared && count > 0 ? copyOfError(error) : error, count)
}
