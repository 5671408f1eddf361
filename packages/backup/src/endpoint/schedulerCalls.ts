/** What all calls of a backup to the scheduler share. */
import { Effect } from "effect"

/** Long enough for an election among the schedulers. */
export const answerMs = 15_000

/** The deadline of a call that begins now. */
export const answerDeadline: Effect.Effect<number> = Effect.clockWith((clock) =>
  Effect.sync(() => Number(clock.monotonicTimeNanosUnsafe()) / 1e6 + answerMs)
)
