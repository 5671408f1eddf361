import { Effect, Fiber } from "effect"

const endMsMax = 500

/**
 * Runs `work` so that an interruption waits only briefly for it to end. A file system call cannot be interrupted, and
 * on a network volume whose server is unreachable it may never return. The abandoned work still ends as soon as that
 * call returns.
 */
export const abandonable = <A, E, R>(work: Effect.Effect<A, E, R>): Effect.Effect<A, E, R> =>
  Effect.acquireUseRelease(Effect.forkDetach(work), Fiber.join, (fiber) =>
    Effect.suspend(() => {
      fiber.interruptUnsafe()
      return Effect.timeoutOption(Effect.interruptible(Fiber.await(fiber)), endMsMax)
    })
  )
