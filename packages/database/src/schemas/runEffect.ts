import { Effect, type Exit } from "effect"

/** Returns a promise only if the effect does not end at once, as `validate` of a Standard Schema does. */
export const runEffect = <A, E, Result>(
  effect: Effect.Effect<A, E>,
  resultOf: (exit: Exit.Exit<A, E>) => Result
): Result | Promise<Result> => {
  const fiber = Effect.runFork(effect)
  const exit = fiber.pollUnsafe()
  return exit ? resultOf(exit) : new Promise((resolve) => fiber.addObserver((later) => resolve(resultOf(later))))
}
