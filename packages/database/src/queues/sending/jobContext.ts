/**
 * Lets a call find the job whose handler has made it. This has two purposes:
 *
 * - The transactions of a job that has timed out are aborted. Otherwise they would keep their locks, and the next
 *   attempt and other jobs would wait for those locks until they time out too.
 * - A handler's `send` with its job's id sends the successor, which neither `keepId` nor another send may displace.
 */
import type { AsyncLocalStorage } from "node:async_hooks"
import type { Serial } from "../../format/messages.ts"

/** The job that sends a message. */
export interface Caller {
  readonly serial: Serial
  hasCalledDone?: true
}

export interface CallingJob extends Caller {
  /** The name of the queue and the id of the message. */
  readonly queue: string
  readonly id: string | undefined
  /** Aborted when the job times out. */
  readonly timedOut: AbortSignal | undefined
}

interface Shared {
  /** Holds the current job. It is created on first use, because a browser has no AsyncLocalStorage. */
  context?: AsyncLocalStorage<CallingJob | undefined>
}

/**
 * The context is kept on the global object, because a handler can call a database that another copy of the package has
 * opened. Increase the number whenever another release could misread `CallingJob`.
 */
const key = Symbol.for("reefkv/callingJob/1")
const holder: typeof globalThis & { [key]?: Shared } = globalThis
holder[key] ??= {}
const shared = holder[key]

export const runAsJob = <A>(job: CallingJob, body: () => A): A => {
  shared.context ??= new (process.getBuiltinModule("node:async_hooks").AsyncLocalStorage)<CallingJob | undefined>()
  return shared.context.run(job, body)
}

/**
 * Binds a transaction's body to the calling job. Otherwise a transaction that has waited in the write queue or for a
 * lock could continue in the async context of the call that it has waited for.
 */
export const inCallingJob = <Tx, A>(body: (tx: Tx) => A): ((tx: Tx) => A) => {
  if (typeof body !== "function") return body
  const job = shared.context?.getStore()
  return (tx) => {
    const { context } = shared
    return context === undefined || context.getStore() === job ? body(tx) : context.run(job, body, tx)
  }
}

export const callingJob = (): CallingJob | undefined => shared.context?.getStore()

/**
 * Returns the timeout signal of the calling job. Returns undefined once the job has timed out, so that its handler can
 * still clean up in a transaction.
 */
export const callingJobSignal = (): AbortSignal | undefined => {
  const signal = shared.context?.getStore()?.timedOut
  return signal?.aborted === false ? signal : undefined
}
