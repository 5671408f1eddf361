/** Tells a failed read from proven damage, and says when to read again. */
import { EngineError, rejoinAdvice } from "@reefkv/engine"
import { isCorruption, isShortage, mayBeFailedRead, restartAdvice } from "@reefkv/engine/internal"

/** A page could not be read. A passing fault of a healthy disk looks the same, so this proves no damage. */
export const isUnreadable = (error: unknown): error is EngineError & { readonly isUnreadable: true } =>
  isCorruption(error) && error.isUnreadable === true

const failedReadReasons: ReadonlyArray<EngineError["reason"]> = ["io", "locked", "read-only"]

/**
 * For the error of a read. SQLite reports most I/O errors as unreadable pages, but other engines do not. A read that
 * opens a file or a connection can also be refused.
 */
export const isFailedRead = (error: unknown): error is EngineError =>
  isUnreadable(error) || (error instanceof EngineError && failedReadReasons.includes(error.reason))

/** A failed read that counts as damage if it lasts. A check that could not open its file has read nothing. */
export const isSuspectRead = (error: unknown): error is EngineError => isFailedRead(error) && !isShortage(error)

/** For work that has changed nothing yet, and is repeated. Returns the error of a failed read, and throws any other. */
export const orFailedRead = <A>(read: () => A): A | EngineError => {
  try {
    return read()
  } catch (error) {
    if (isFailedRead(error)) return error
    throw error
  }
}

/** Data was read, and is wrong. */
export const isProvenDamage = (error: unknown): error is EngineError & { readonly reason: "corrupt" } =>
  isCorruption(error) && error.isUnreadable !== true

/** A failed read, with the advice to restart before anything is replaced. */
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

export const retryDelayMs = (failures: number): number => Math.min(retryMsMax, firstRetryMs * 2 ** (failures - 1))
