/**
 * Lets a call find the job whose function has made it, for two purposes:
 *
 * - A job that is given up must not keep the locks of its transaction, or its next attempt and other jobs would wait for them until
 *   their own time is over.
 * - A job may send a message with its own id, which is a duplicate if any other code sends it.
 */
import type { AsyncLocalStorage } from "node:async_hooks"
import type { Serial } from "@reefkv/format/internal"

export interface CallingJob {
  readonly serial: Serial
  /** Aborted by the time limit of the job. */
  readonly timedOut: AbortSignal | undefined
}

/** Created by the first job with a time limit or an id, because before version 24 it makes all promises of Node slower. */
let context: AsyncLocalStorage<CallingJob | undefined> | undefined

export const runAsJob = <A>(job: CallingJob, body: () => A): A => {
  context ??= new (process.getBuiltinModule("node:async_hooks").AsyncLocalStorage)<CallingJob | undefined>()
  return context.run(job, body)
}

/** A transaction that has waited in the write queue or for a lock can go on in the context of the call that it has waited for. */
export const inCallingJob = <Tx, A>(body: (tx: Tx) => A): ((tx: Tx) => A) => {
  if (typeof body !== "function") return body
  const job = context?.getStore()
  return (tx) => (context === undefined || context.getStore() === job ? body(tx) : context.run(job, body, tx))
}

export const callingJobSerial = (): Serial | undefined => context?.getStore()?.serial

/** Undefined after the time limit, so that the function can still clean up in a transaction. */
export const callingJobSignal = (): AbortSignal | undefined => {
  const signal = context?.getStore()?.timedOut
  return signal?.aborted === false ? signal : undefined
}
