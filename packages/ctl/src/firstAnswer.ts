/**
 * Sends staggered requests to several addresses in order, so that an unresponsive address causes only a short delay.
 */
import { Deferred, Effect } from "effect"

/** The next address is asked when the one before it has failed, or has not answered for this long. */
const patienceMs = 300

/**
 * Returns the first successful answer. `ask` must be safe to repeat, and fails with undefined if it has no specific
 * error. If all addresses fail, the result fails with the first error that is not undefined.
 */
export const firstAnswer = <A, E>(
  addresses: ReadonlyArray<string>,
  ask: (address: string) => Effect.Effect<A, E | undefined>
): Effect.Effect<{ readonly address: string; readonly answer: A }, E | undefined> =>
  Effect.suspend(() => {
    const failed = addresses.map(() => Deferred.makeUnsafe<void>())
    const errors: Array<E | undefined> = []
    const askStaggered = Effect.fnUntraced(function* (address: string, position: number) {
      for (const before of failed.slice(0, position)) yield* Effect.timeoutOption(Deferred.await(before), patienceMs)
      const answer = yield* Effect.tapError(ask(address), (error) => {
        errors[position] = error
        return Deferred.succeed(failed[position]!, undefined)
      })
      return { address, answer }
    })
    return Effect.mapError(Effect.raceAll(addresses.map(askStaggered)), () =>
      errors.find((error) => error !== undefined)
    )
  })
