import type { Isolation } from "../contract/options.ts"
import type { Contention } from "./Contention.ts"
import type { Nesting } from "./Nesting.ts"
import type { TimeLimit } from "./TimeLimit.ts"

/** What the attempts of one transaction share. */
export interface Call {
  readonly time: TimeLimit
  readonly nesting: Nesting
  readonly contention: Contention
  readonly attemptsMax: number
  readonly isolation: Isolation
  readonly signal: AbortSignal | undefined
}

export const isLastAttempt = ({ attemptsMax, contention }: Call): boolean => contention.attempts >= attemptsMax

/** Until when a request that commits or locks is awaited, if it is sent now. See `TimeLimit.answerDeadlineMs`. */
export const answerDeadlineMs = ({ contention, time }: Call, nowMs: number): number =>
  time.answerDeadlineMs(nowMs, { isContended: contention.key !== undefined })
