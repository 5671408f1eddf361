/**
 * Finds out whether a transaction's function awaits a call. The async context cannot tell, because it also reaches
 * loggers, timers and the tasks of other requests. The runtime's async stack trace can: it lists the async functions that
 * wait for the current one. It ends at a promise with several callbacks, and on Bun at anything but an `await`, so the
 * answer is false in doubt.
 */

/** A trace with more frames than this is cut off, and counts as doubt. */
const framesMax = 200

/**
 * A function with this name awaits the program's code on behalf of a transaction. Declare it as a method of an object
 * literal, because minifiers rename functions but not properties.
 */
const runFrame = "reefkvTransactionRun"

/** Calls `body` so that the calls which it awaits count as awaited by a transaction's function. */
export const { reefkvTransactionRun: asPartOfRun } = {
  async reefkvTransactionRun<Given, A>(body: (given: Given) => A | Promise<A>, given: Given): Promise<A> {
    return await body(given)
  }
}

const hasRunFrame = (_error: Error, sites: ReadonlyArray<NodeJS.CallSite>): boolean =>
  sites.some((site) => site.getFunctionName() === runFrame)

/**
 * Returns whether a transaction's function awaits the async function that calls this. That function must have resumed
 * from an `await`, or the trace would show its caller, which need not await it.
 */
export const isAwaitedByRun = (): boolean => {
  const { prepareStackTrace, stackTraceLimit } = Error
  // Read the call sites, because the text of a trace depends on source maps and on the program's own formatter.
  // `Reflect.set` does not throw if the program has frozen `Error`.
  Reflect.set(Error, "prepareStackTrace", hasRunFrame)
  Reflect.set(Error, "stackTraceLimit", framesMax)
  const found: unknown = new Error().stack
  Reflect.set(Error, "prepareStackTrace", prepareStackTrace)
  Reflect.set(Error, "stackTraceLimit", stackTraceLimit)
  return found === true
}
