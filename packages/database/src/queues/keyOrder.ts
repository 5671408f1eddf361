/** The order of the keys of a queue. */
import type { QueueKey } from "@reefkv/format/internal"

/** A time can have a fraction. This is less than any that matters, and more than the precision of a time. */
export const momentMs = 2 ** -8

/** The first key with this time or lane. */
export const keyAt = (timeMs: number): QueueKey => ["waiting", timeMs, 0n, 0]

export const keyAfter = ([kind, timeMs, sent, number]: QueueKey): QueueKey => [kind, timeMs, sent, number + 1]

/** For keys of one kind. */
export const isBefore = (a: QueueKey, b: QueueKey): boolean => {
  if (a[1] !== b[1]) return a[1] < b[1]
  return a[2] === b[2] ? a[3] < b[3] : a[2] < b[2]
}
