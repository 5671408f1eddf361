/** Counts the calls of the program in this process, to which work on indexes gives way. A simulated process counts none. */
import { localProcess } from "@reefkv/client/internal"

let calls = 0

const isReal = (): boolean => localProcess.budget !== undefined

/** Only the difference between two results has a meaning. */
export const programCalls = (): number => (isReal() ? calls : 0)

export const onProgramCall = (): void => {
  if (isReal()) calls += 1
}

/** The call reads all rows because its index is not filled yet. A pause would only prolong that, so it does not count. */
export const onSearchWithoutIndex = (): void => {
  if (isReal()) calls -= 1
}
