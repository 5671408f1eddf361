/** Lets a store's periodic work run less often while nothing is written. Only an embedded store uses this. */
import { Context, Effect } from "effect"

export interface IdlenessService {
  /**
   * Waits for at least `ms`, and possibly longer while nothing is written. Use it between steps of work that only a
   * write can make urgent.
   */
  readonly pause: (ms: number) => Effect.Effect<void>
  readonly onWrite: () => void
}

export const Idleness = Context.Reference<IdlenessService>("@reefkv/engine/Idleness", {
  defaultValue: () => ({ pause: (ms) => Effect.sleep(ms), onWrite: () => {} })
})
