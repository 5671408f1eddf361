/** The order of the keys of a queue. */
import type { QueueKey } from "../../format/messages.ts"

/**
 * A tiny time step, used to turn an inclusive bound into an exclusive bound. Times can have fractions of a millisecond.
 * This step is smaller than any difference that matters, and larger than the floating-point precision of a time.
 */
export const momentMs = 2 ** -8

/** The first key with this time or lane. */
export const keyAt = (timeMs: number): QueueKey => ["waiting", timeMs, 0n, 0]

export const keyAfter = ([kind, timeMs, sent, number]: QueueKey): QueueKey => [kind, timeMs, sent, number + 1]

/** Compares two keys, which must be of the same kind. */
export const isBefore = (a: QueueKey, b: QueueKey): boolean => {
  if (a[1] !== b[1]) return a[1] < b[1]
  return a[2] === b[2] ? a[3] < b[3] : a[2] < b[2]
}
