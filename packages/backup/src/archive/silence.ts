/**
 * The callback that tells the user when a server does not answer. Without it the user would learn of that only after a
 * minute, when the request fails.
 */
import { Context, Effect } from "effect"

export const OnSilence = Context.Reference<(message: string) => void>("@reefkv/backup/OnSilence", {
  defaultValue: () => () => {}
})

/**
 * Runs `work`, and calls `tell` with a message that names the server whenever a request gets no answer for some
 * seconds. `tell` is called at most once in ten seconds.
 */
export const tellingSilence = <A, E, R>(work: Effect.Effect<A, E, R>, tell: (message: string) => void) =>
  Effect.provideService(work, OnSilence, tell)
