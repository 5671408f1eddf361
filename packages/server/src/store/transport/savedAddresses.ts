/**
 * Keeps the addresses of the other stores on disk, so that a store that starts without a scheduler finds its peers.
 *
 * Followers send nothing to each other before an election, so they would not have looked up each other's addresses. The
 * list of stores is therefore fetched in advance: at the start, when a region has a peer on an unknown store, and
 * periodically in case a store has moved.
 *
 * The record is `store/addresses` in the column family `raft`: JSON, a list of pairs of store id and address.
 */
import type { RouterService, SchedulerClientService } from "@reefkv/core"
import { type EngineService, WriteBatch } from "@reefkv/engine"
import type { StoreId } from "@reefkv/wire"
import { Effect, Latch, Schema, type Scope } from "effect"
import type { AddressBook } from "./AddressBook.ts"

const LIST_EVERY_MS = 30_000
/**
 * The shortest pause between two requests for the list of stores. It is also the retry interval while the scheduler
 * does not answer.
 */
const PAUSE_MS = 1_000

const key = new TextEncoder().encode("store/addresses")
const Record = Schema.fromJsonString(Schema.Array(Schema.Tuple([Schema.Int, Schema.String])))

/**
 * Loads the saved addresses. An unreadable record counts as empty, because the scheduler can supply the addresses
 * again.
 */
export const loadAddresses = (engine: EngineService): Effect.Effect<ReadonlyArray<readonly [StoreId, string]>> =>
  Effect.try(() => {
    const bytes = engine.latest.get("raft", key)
    return bytes === undefined ? [] : Schema.decodeUnknownSync(Record)(new TextDecoder().decode(bytes))
  }).pipe(
    Effect.catch(({ cause }) =>
      Effect.as(Effect.logWarning(`the saved addresses of other stores cannot be read: ${String(cause)}`), [])
    )
  )

/**
 * Starts refreshing and saving the addresses in the background. Call this only after the store has started, because
 * nothing may be written to a directory before the store's ident.
 */
export const keepAddresses = Effect.fnUntraced(function* ({
  addresses,
  engine,
  router,
  scheduler
}: {
  readonly addresses: AddressBook
  readonly engine: EngineService
  readonly router: Pick<RouterService, "observe">
  readonly scheduler: Pick<SchedulerClientService, "getAllStores">
}): Effect.fn.Return<void, never, Scope.Scope> {
  const isDue = Latch.makeUnsafe(false)
  const textOf = (): string => JSON.stringify([...addresses.last].sort(([a], [b]) => a - b))
  let saved = JSON.stringify(yield* loadAddresses(engine))
  router.observe({
    onRegion: (_, region) => {
      if (region?.peers.some(({ storeId }) => !addresses.last.has(storeId))) isDue.openUnsafe()
    }
  })
  const list = Effect.gen(function* () {
    addresses.learn(yield* scheduler.getAllStores)
    const text = textOf()
    if (text === saved) return
    const batch = new WriteBatch()
    batch.put("raft", key, new TextEncoder().encode(text))
    yield* engine.write(batch, { sync: true })
    saved = text
  })
  yield* Effect.gen(function* () {
    isDue.closeUnsafe()
    yield* Effect.catch(list, (error) => {
      if (error._tag === "EngineError") {
        return Effect.logWarning(`the addresses of other stores cannot be saved: ${error.message}`)
      }
      // Retry without logging, because the scheduler client has already logged the failure.
      return Effect.sync(() => isDue.openUnsafe())
    })
    yield* Effect.sleep(PAUSE_MS)
    yield* Effect.timeoutOption(isDue.await, LIST_EVERY_MS)
  }).pipe(Effect.forever, Effect.forkScoped)
})
