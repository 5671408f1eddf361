/** Lets the periodic work of a store wait longer while nothing is written. Only an embedded store does that. */
import { Context, Effect } from "effect"

export interface IdlenessService {
  /** Waits for at least `ms`, between two steps of work that only writes can make urgent. */
  readonly pause: (ms: number) => Effect.Effect<void>
  readonly onWrite: () => void
}

export const Idleness = Context.Reference<IdlenessService>("@reefkv/engine/Idleness", {
  defaultValue: () => ({ pause: (ms) => Effect.sleep(ms), onWrite: () => {} })
})
