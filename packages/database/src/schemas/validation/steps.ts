/**
 * A generator-based replacement for async functions, for code that runs a schema several times. It runs synchronously
 * unless the schema is asynchronous. With `await`, a write would always continue after its call has returned, when the
 * program may already have changed the value.
 */

export type Steps<A> = Generator<Promise<unknown>, A, unknown>

/** `yield* awaited(x)` takes the place of `await x`. */
export function* awaited<A>(value: A | Promise<A>): Steps<A> {
  return value instanceof Promise ? ((yield value) as A) : value
}

/**
 * Runs the steps. Returns a promise only if a step has to wait. Otherwise the result is returned, or an error is
 * thrown, synchronously.
 */
export const run = <A>(steps: Steps<A>, step = steps.next()): A | Promise<A> =>
  step.done === true
    ? step.value
    : step.value.then(
        (value) => run(steps, steps.next(value)),
        (error: unknown) => run(steps, steps.throw(error))
      )
