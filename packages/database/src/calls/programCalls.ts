/**
 * Counts the program's calls in this process, so that background work on indexes can pause while the program is busy. A
 * simulated process counts no calls.
 */
import { localProcess } from "@reefkv/client"

let calls = 0

const isReal = (): boolean => localProcess.budget !== undefined

/** Returns the call counter. Only the difference between two readings is meaningful. */
export const programCalls = (): number => (isReal() ? calls : 0)

export const onProgramCall = (): void => {
  if (isReal()) calls += 1
}

/**
 * Removes a call from the count if it scans all rows because its index is not filled yet. Pausing the index build for
 * such calls would only prolong the time without the index.
 */
export const onSearchWithoutIndex = (): void => {
  if (isReal()) calls -= 1
}
