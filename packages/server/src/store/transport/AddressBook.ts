/**
 * The addresses of other stores for raft traffic. The scheduler is asked once; an address is kept until a connection to
 * it fails. Concurrent lookups of one store share one request, and failures are not kept.
 *
 * If the scheduler is unavailable, the last known address is used. Otherwise a single lost connection could cost a
 * region its quorum until the scheduler is back.
 */
import type { SchedulerClientService, SchedulerError } from "@reefkv/core"
import { metapb, type StoreId } from "@reefkv/wire"
import { Cache, Duration, Effect, Exit } from "effect"
import { parseAddress } from "../../port/OnePort.ts"

/** The most addresses; far more than any cluster has stores. */
const ADDRESSES_MAX = 4_096
/** An address is requested again after this time, in case the store has moved without a failed connection. */
const ADDRESS_LIFE = Duration.minutes(10)
/** How long to wait for the scheduler before the last known address is used. */
const PATIENCE = Duration.seconds(1)

/** Why a store has no address, for error messages. */
export interface NoAddress {
  readonly _tag: "NoAddress"
  readonly message: string
}
const noAddress = (message: string): NoAddress => ({ _tag: "NoAddress", message })

/**
 * The result of a lookup. `told` is true if the address comes from the scheduler, and false if it is only the last
 * known address.
 */
interface Found {
  readonly address: string
  readonly told: boolean
}

export interface AddressBook {
  /** `host:port`. */
  addressOf(storeId: StoreId): Effect.Effect<string, NoAddress>
  /** A connection to the address failed: ask the scheduler at the next lookup. */
  forget(storeId: StoreId): Effect.Effect<void>
  /** The last known addresses, which are used while the scheduler is unavailable. */
  readonly last: ReadonlyMap<StoreId, string>
  /**
   * Updates the addresses from the scheduler's list of stores. Stores that are missing from the list are kept, because
   * a scheduler that has lost its data lists only some stores.
   */
  learn(stores: ReadonlyArray<metapb.Store>): void
}

const impatience = {
  duration: PATIENCE,
  orElse: (): Effect.Effect<never, SchedulerError> =>
    Effect.fail({ _tag: "SchedulerError", reason: "unavailable", message: "the scheduler does not answer" })
}

export const makeAddressBook = Effect.fnUntraced(function* (
  scheduler: Pick<SchedulerClientService, "getStore">
): Effect.fn.Return<AddressBook> {
  /** The last known addresses, the oldest first. */
  const last = new Map<StoreId, string>()
  /**
   * The stores whose address came from `learn` and has not been used since. Their next lookup does not ask the
   * scheduler, so that an election does not wait for a scheduler that died together with the region's leader.
   */
  const listed = new Set<StoreId>()
  const remember = (storeId: StoreId, address: string): void => {
    last.set(storeId, address)
    if (last.size <= ADDRESSES_MAX) return
    const oldest = last.keys().next()
    if (oldest.done) return
    last.delete(oldest.value)
    listed.delete(oldest.value)
  }
  /** Remembers the store's address and returns it, or why it has none. */
  const take = (storeId: StoreId, store: metapb.Store): string | NoAddress => {
    last.delete(storeId)
    if (store.state === metapb.StoreState.Tombstone) return noAddress(`store ${storeId} is a tombstone`)
    // A store can have a separate address for other stores.
    const address = store.peerAddress === "" ? store.address : store.peerAddress
    if (parseAddress(address) === undefined) {
      return noAddress(`store ${storeId} has the address ${JSON.stringify(address)}, which is not host:port`)
    }
    remember(storeId, address)
    return address
  }
  const ask = (storeId: StoreId) =>
    Effect.flatMap(scheduler.getStore(storeId), (store): Effect.Effect<string, NoAddress> => {
      const taken = take(storeId, store)
      return typeof taken === "string" ? Effect.succeed(taken) : Effect.fail(taken)
    })
  const askOrRecall = (storeId: StoreId): Effect.Effect<Found, NoAddress> =>
    (last.has(storeId) ? Effect.timeoutOrElse(ask(storeId), impatience) : ask(storeId)).pipe(
      Effect.map((address) => ({ address, told: true })),
      Effect.catch((error) => {
        if (error._tag === "NoAddress") return Effect.fail(error)
        const address = error.reason === "unavailable" ? last.get(storeId) : undefined
        if (address !== undefined) return Effect.succeed({ address, told: false })
        last.delete(storeId)
        return Effect.fail(noAddress(`store ${storeId}: ${error.message}`))
      })
    )
  const lookup = (storeId: StoreId): Effect.Effect<Found, NoAddress> => {
    const address = listed.delete(storeId) ? last.get(storeId) : undefined
    return address === undefined ? askOrRecall(storeId) : Effect.succeed({ address, told: true })
  }
  const cache = yield* Cache.makeWith(lookup, {
    capacity: ADDRESSES_MAX,
    timeToLive: (exit) => (Exit.isSuccess(exit) && exit.value.told ? ADDRESS_LIFE : Duration.zero)
  })
  return {
    addressOf: (storeId) => Effect.map(Cache.get(cache, storeId), ({ address }) => address),
    forget: (storeId) =>
      Effect.suspend(() => {
        listed.delete(storeId)
        return Cache.invalidate(cache, storeId)
      }),
    last,
    learn: (stores) => {
      for (const store of stores) if (typeof take(store.id, store) === "string") listed.add(store.id)
    }
  }
})
