/** A request to a server that sends nothing fails only after a minute. This is how the user learns of it sooner. */
import { Context, Effect } from "effect"

export const OnSilence = Context.Reference<(message: string) => void>("@reefkv/archive/OnSilence", {
  defaultValue: () => () => {}
})

/** While `work` waits for a silent server, `tell` gets a sentence that names the server. It gets at most one in ten seconds. */
export const tellingSilence = <A, E, R>(work: Effect.Effect<A, E, R>, tell: (message: string) => void) =>
  Effect.provideService(work, OnSilence, tell)
