import type { Isolation } from "../../contract/options.ts"
import type { Contention } from "./Contention.ts"
import type { Nesting } from "./Nesting.ts"
import type { TimeLimit } from "./TimeLimit.ts"

/** The state and options that all attempts of one call of `transaction` share. */
export interface Call {
  readonly time: TimeLimit
  readonly nesting: Nesting
  readonly contention: Contention
  readonly attemptsMax: number
  /** True for a transaction that the library starts itself, such as for a single `put`. */
  readonly isOwn?: boolean
  readonly isolation: Isolation
  readonly signal: AbortSignal | undefined
}

export const isLastAttempt = ({ attemptsMax, contention }: Call): boolean => contention.attempts >= attemptsMax

/**
 * Returns the deadline for the response to a commit or lock request that is sent now. See `TimeLimit.answerDeadlineMs`.
 */
export const answerDeadlineMs = ({ contention, time }: Call, nowMs: number): number =>
  time.answerDeadlineMs(nowMs, { isContended: contention.key !== undefined })
