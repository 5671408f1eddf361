/** How long a message waits after a failed attempt. */

import { doubledMs } from "@reefkv/wire"
import { errorIn } from "../../errors/errors.ts"
import { shown } from "../../format/shown.ts"
import { type Duration, millisOf } from "../../time/duration.ts"
import { errorText } from "./failureDetails.ts"

export interface RetryOptions {
  /**
   * The delay before the second attempt. It doubles with each further attempt, up to an hour. A delay above an hour
   * stays as it is. Default `"1s"`.
   */
  readonly retry?: Duration
  /**
   * Returns the delay after the failed attempt with this number, instead of `retry`. If it throws or returns no
   * duration, the event `failed` reports that, and `retry` applies.
   */
  readonly backoff?: (attempt: number, error: unknown) => Duration
  /**
   * Shortens each delay by a random fraction of at most this value, from 0 to 1, so that messages which have failed
   * together are not retried together. Default 0.
   */
  readonly jitter?: number
}

interface FailedAttempt {
  /** The number of the failed attempt, as in `job.attempt`. */
  readonly attempt: number
  /** How many earlier attempts count towards a dead letter. */
  readonly countedBefore: number
  readonly error: unknown
}

/**
 * Returns the delay before the next attempt in milliseconds, and never throws. An error of the program's `backoff` is
 * passed to `report`.
 */
export type RetryDelay = (failed: FailedAttempt, report: (error: unknown) => void) => number

/** The limit of the exponential backoff. Older releases never wait longer than this. */
export const retryMsMax = 3_600_000

/** Validates the retry options, and returns the function that computes the delays. */
export const retryDelayOf = (queue: string, { backoff, jitter = 0, retry }: RetryOptions): RetryDelay => {
  const retryMs = millisOf(`${queue}: retry`, retry ?? "1s")
  if (backoff !== undefined && typeof backoff !== "function") {
    throw errorIn(queue, `backoff must be a function like (attempt) => "30s", got ${shown(backoff)}`)
  }
  if (typeof jitter !== "number" || !(jitter >= 0 && jitter <= 1)) {
    throw errorIn(queue, `jitter must be a number between 0 and 1, got ${shown(jitter)}`)
  }
  return (failed, report) => {
    let ms = Math.max(retryMs, doubledMs(retryMs, failed.countedBefore, retryMsMax))
    try {
      if (backoff !== undefined) ms = backoffMs(queue, backoff, failed)
    } catch (error) {
      report(error)
    }
    return Math.ceil(jitter === 0 ? ms : ms * (1 - jitter * Math.random()))
  }
}

const backoffMs = (
  queue: string,
  backoff: NonNullable<RetryOptions["backoff"]>,
  { attempt, error }: FailedAttempt
): number => {
  let result: unknown
  try {
    result = backoff(attempt, error)
  } catch (cause) {
    throw Object.assign(errorIn(queue, `backoff threw ${errorText(cause)}`), { cause })
  }
  if (result instanceof Promise) {
    // Handle a possible rejection, so that it does not end the process. The next line reports the mistake.
    result.catch(() => {})
    throw errorIn(queue, 'backoff must return a duration like "30s", not a promise')
  }
  return millisOf(`${queue}: the result of backoff`, result as Duration, 0)
}
