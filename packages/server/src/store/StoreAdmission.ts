/**
 * A store's part in the start of a cluster with a continuous backup (`ClusterStart.ts` of @reefkv/node).
 *
 * Invariant: a store serves clients only if the scheduler has allowed it, in answer to a question that the store sent
 * after its start and after its writes were last stopped. The scheduler cannot keep clients out by itself, because a
 * client that outlives a restart of the cluster still knows the regions. An admitted store needs no scheduler.
 */
import type { Storage } from "@reefkv/storage"
import { Effect, Latch, type Scope } from "effect"

const askEveryMs = 100
/** How long a store's start waits for the first answer, which spares the first clients of a cluster a retry. */
const firstAnswerMsMax = 1_000
const unanswered = "the store waits for its scheduler's permission to serve"

export interface StoreAdmission {
  /** Why the store refuses clients, or undefined if it serves them. */
  readonly whyWithheld: () => string | undefined
  /** Refuses clients until the scheduler has admitted the store again. */
  readonly withhold: () => void
}

/** `askToServe` returns why the store must wait, or undefined if it may serve. */
export const makeStoreAdmission = Effect.fnUntraced(function* (
  writeStop: Storage["writeStop"],
  askToServe: Effect.Effect<string | undefined, unknown>
): Effect.fn.Return<StoreAdmission, never, Scope.Scope> {
  const isWithheld = Latch.makeUnsafe(false)
  let why: string | undefined
  let period = 0
  const withhold = (): void => {
    period++
    why = unanswered
    writeStop.isWithheld = true
    isWithheld.openUnsafe()
  }
  const ask = Effect.gen(function* () {
    // A question would make the scheduler reopen the archive that the stopping cluster is closing.
    if (writeStop.level === "all") return
    const askedIn = period
    const answer = yield* Effect.orElseSucceed(askToServe, () => unanswered)
    if (askedIn !== period) return
    why = answer
    if (answer !== undefined) return
    writeStop.isWithheld = false
    isWithheld.closeUnsafe()
  })
  withhold()
  yield* Effect.timeoutOption(ask, firstAnswerMsMax)
  yield* Effect.forkScoped(
    Effect.forever(Effect.andThen(isWithheld.await, Effect.andThen(ask, Effect.sleep(askEveryMs))))
  )
  return { whyWithheld: () => why, withhold }
})
