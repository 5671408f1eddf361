/**
 * Lets a transaction find the job whose function has started it. A job that is given up must not keep the locks of its transaction, or
 * its next attempt and other jobs would wait for them until their own time is over.
 */
import type { AsyncLocalStorage } from "node:async_hooks"

/** Created by the first job with a time limit, because before version 24 it makes all promises of Node slower. */
let context: AsyncLocalStorage<AbortSignal> | undefined

export const runAsJob = <A>(signal: AbortSignal, body: () => A): A => {
  context ??= new (process.getBuiltinModule("node:async_hooks").AsyncLocalStorage)<AbortSignal>()
  return context.run(signal, body)
}

/** Undefined after the time limit, so that the function can still clean up in a transaction. */
export const callingJobSignal = (): AbortSignal | undefined => {
  const signal = context?.getStore()
  return signal?.aborted === false ? signal : undefined
}
