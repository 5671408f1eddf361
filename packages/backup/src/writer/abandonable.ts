import { Effect, Fiber } from "effect"

const endMsMax = 500

/**
 * Runs `work` so that an interruption waits only briefly for its end. A call on a file cannot be interrupted, and on a network
 * volume whose server is away it may never return. The work still ends as soon as that call does.
 */
export const abandonable = <A, E, R>(work: Effect.Effect<A, E, R>): Effect.Effect<A, E, R> =>
  Effect.acquireUseRelease(Effect.forkDetach(work), Fiber.join, (fiber) =>
    Effect.suspend(() => {
      fiber.interruptUnsafe()
      return Effect.timeoutOption(Effect.interruptible(Fiber.await(fiber)), endMsMax)
    })
  )
