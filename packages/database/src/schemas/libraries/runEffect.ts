import { Effect, type Exit } from "effect"

/**
 * Runs an effect. Like `validate` of a Standard Schema, it returns the result synchronously if possible, and otherwise
 * a promise.
 */
export const runEffect = <A, E, Result>(
  effect: Effect.Effect<A, E>,
  resultOf: (exit: Exit.Exit<A, E>) => Result
): Result | Promise<Result> => {
  const fiber = Effect.runFork(effect)
  const exit = fiber.pollUnsafe()
  return exit ? resultOf(exit) : new Promise((resolve) => fiber.addObserver((later) => resolve(resultOf(later))))
}
