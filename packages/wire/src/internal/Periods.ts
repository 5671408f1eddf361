/** Lets the periodic tasks of a server share one timer, because a wake-up costs more CPU time than most of these tasks. */
import { Clock, Context, Duration, Effect, Fiber } from "effect"

/** Waits on the shared timer. Undefined if each task has its own timer, as in a client or an embedded store. */
export const Periods = Context.Reference<((periodMs: number) => Effect.Effect<void>) | undefined>(
  "@reefkv/wire/Periods",
  { defaultValue: () => undefined }
)

/**
 * The pause of a task that runs every `periodMs`. A single pause may be shorter or longer, to get in step with other
 * tasks. So use `Effect.sleep` for a timeout or a backoff.
 */
export const nextPeriod = (periodMs: number): Effect.Effect<void> =>
  Effect.withFiber(
    (fiber) => fiber.getRef(Periods)?.(periodMs) ?? fiber.getRef(Clock.Clock).sleep(Duration.millis(periodMs))
  )

/** `Effect.forever` for a task that pauses in each run. A shared timer yields once for all of its tasks. */
export const periodically = <E, R>(task: Effect.Effect<unknown, E, R>): Effect.Effect<never, E, R> =>
  Effect.forever(
    Effect.flatMap(task, () => (Fiber.getCurrent()?.getRef(Periods) ? Effect.void : Effect.yieldNow)),
    { disableYield: true }
  )
