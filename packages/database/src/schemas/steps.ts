/**
 * Code that runs a schema several times, and waits only if the schema is asynchronous. With `await`, a write would always
 * begin after its call has returned, when the program may have changed the value.
 */

export type Steps<A> = Generator<Promise<unknown>, A, unknown>

/** `yield* awaited(x)` takes the place of `await x`. */
export function* awaited<A>(value: A | Promise<A>): Steps<A> {
  return value instanceof Promise ? ((yield value) as A) : value
}

/** Returns a promise only if a step has waited. Otherwise it throws the errors of the steps. */
export const run = <A>(steps: Steps<A>, step = steps.next()): A | Promise<A> =>
  step.done === true
    ? step.value
    : step.value.then(
        (value) => run(steps, steps.next(value)),
        (error: unknown) => run(steps, steps.throw(error))
      )
