/** Distinguishes a failed read from proven corruption, and defines the backoff for retrying the read. */

import { isShortage, mayBeFailedRead } from "@reefkv/base"
import { EngineError, isCorruption, rejoinAdvice, restartAdvice } from "@reefkv/engine"
import { doubledMs } from "@reefkv/wire"

/**
 * True if a page could not be read. That proves no damage, because a transient fault of a healthy disk looks the same.
 */
export const isUnreadable = (error: unknown): error is EngineError & { readonly isUnreadable: true } =>
  isCorruption(error) && error.isUnreadable === true

const failedReadReasons: ReadonlyArray<EngineError["reason"]> = ["io", "locked", "read-only"]

/**
 * True if a read failed without proving corruption. SQLite reports most I/O errors as unreadable pages, but other
 * engines report `io`. A read that must open a file or a connection can also fail as `locked` or `read-only`.
 */
export const isFailedRead = (error: unknown): error is EngineError =>
  isUnreadable(error) || (error instanceof EngineError && failedReadReasons.includes(error.reason))

/**
 * True for a failed read that counts as damage if it persists. A shortage of resources, such as file descriptors, does
 * not count, because nothing was read.
 */
export const isSuspectRead = (error: unknown): error is EngineError => isFailedRead(error) && !isShortage(error)

/**
 * Calls `read`, and returns the error of a failed read instead of throwing it. Other errors are thrown. Use it for work
 * that has changed nothing yet, and will be retried.
 */
export const orFailedRead = <A>(read: () => A): A | EngineError => {
  try {
    return read()
  } catch (error) {
    if (isFailedRead(error)) return error
    throw error
  }
}

/** True if data was read successfully, and is corrupt. */
export const isProvenDamage = (error: unknown): error is EngineError & { readonly reason: "corrupt" } =>
  isCorruption(error) && error.isUnreadable !== true

/**
 * Converts the error of a failed read to an unreadable-page error. Its message advises a restart before any replica is
 * replaced.
 */
export const asUnreadable = (error: EngineError, cf = error.cf, isOfPageCheck = false): EngineError => {
  const { groupId, key, path, range } = error
  const advice = mayBeFailedRead(error.message) ? "" : `; ${restartAdvice}${rejoinAdvice}`
  const message = error.message + advice
  return new EngineError({
    reason: "corrupt",
    isUnreadable: true,
    ...(isOfPageCheck && { isOfPageCheck }),
    message,
    path,
    cf,
    key,
    range,
    groupId,
    cause: error
  })
}

/** Data counts as damaged after this many failed checks in a row, which take about 8 seconds. */
export const failedChecksMax = 6
const firstRetryMs = 250
export const retryMsMax = 8_000

export const retryDelayMs = (failures: number): number => doubledMs(firstRetryMs, failures - 1, retryMsMax)
