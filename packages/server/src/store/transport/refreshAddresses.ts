/**
 * Fetches the addresses of the other stores in advance, so that a region can elect a leader while the scheduler is down.
 *
 * Followers send nothing to each other before an election, so they would not have looked up each other's addresses. The
 * list of stores is therefore fetched at the start, when a region has a peer on an unknown store, and periodically in
 * case a store has moved.
 */
import type { RouterService, SchedulerClientService } from "@reefkv/core"
import { Effect, Latch, type Scope } from "effect"
import type { AddressBook } from "./AddressBook.ts"

const LIST_EVERY_MS = 30_000
/**
 * The shortest pause between two requests for the list of stores. It is also the retry interval while the scheduler
 * does not answer.
 */
const PAUSE_MS = 1_000

/** Starts refreshing the addresses in the background. */
export const refreshAddresses = Effect.fnUntraced(function* ({
  addresses,
  router,
  scheduler
}: {
  readonly addresses: AddressBook
  readonly router: Pick<RouterService, "observe">
  readonly scheduler: Pick<SchedulerClientService, "getAllStores">
}): Effect.fn.Return<void, never, Scope.Scope> {
  const isDue = Latch.makeUnsafe(false)
  router.observe({
    onRegion: (_, region) => {
      if (region?.peers.some(({ storeId }) => !addresses.last.has(storeId))) isDue.openUnsafe()
    }
  })
  yield* Effect.gen(function* () {
    isDue.closeUnsafe()
    // Retry a failure without logging, because the scheduler client has already logged it.
    yield* Effect.match(scheduler.getAllStores, { onSuccess: addresses.learn, onFailure: () => isDue.openUnsafe() })
    yield* Effect.sleep(PAUSE_MS)
    yield* Effect.timeoutOption(isDue.await, LIST_EVERY_MS)
  }).pipe(Effect.forever, Effect.forkScoped)
})
