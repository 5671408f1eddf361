/**
 * One case of the late-request sweep. A *step* is a request of the client under test or of the rival, or a stage of the
 * case. Steps have names such as "lock a" and, for a repetition, "lock a #2".
 */

/**
 * - `delayed`: the request does not arrive yet, and the client's connection breaks.
 * - `unanswered`: the request arrives, and its reply is lost.
 * - `answered`: the request arrives and is answered.
 *
 * In each case a copy arrives later.
 */
export const fates = ["delayed", "unanswered", "answered"] as const

export interface Late {
  readonly request: string
  readonly fate: (typeof fates)[number]
  /** The step before which the copy arrives. Without it the copy never arrives. */
  readonly arrival?: string
}

/**
 * - `expiry`: the client's requests are held back until its locks have expired.
 * - `collection`: its requests are lost until garbage collection has passed the transaction's start.
 * - `heartbeats`: all but its heartbeats are held back, until garbage collection has examined the transaction's locks.
 * - `timeout`: all requests are lost until the call has ended.
 */
export const pauses = [undefined, "expiry", "collection", "heartbeats", "timeout"] as const
/** The rival increments all keys or reads them. Or, as an older transaction, it locks or prewrites the last key for a moment. */
export const rivals = [undefined, "writes", "reads", "locks", "prewrites"] as const
export const regionChanges = [undefined, "merge", "split"] as const

/** What happens before the client's request `at` arrives, in the order of the fields. */
export interface Disturbance {
  readonly at: string
  readonly regions?: (typeof regionChanges)[number]
  readonly pause?: (typeof pauses)[number]
  readonly rival?: (typeof rivals)[number]
}

export interface Plan {
  /** A key of `ways`. */
  readonly way: string
  /** Copies with the same `arrival` arrive in this order. */
  readonly late: ReadonlyArray<Late>
  readonly disturbance?: Disturbance
}
