/**
 * Manages the connections to stores, by store id. When the first store is needed, the scheduler is asked for the
 * addresses of all stores. It is asked again for a store that has failed, or whose address turns out to belong to
 * another store. A connection is kept as long as the address does not change.
 *
 * States of a store: unknown → resolving (one request to the scheduler; all callers wait for it) → connected → suspect
 * (the address is requested again before the next use) → connected. If the scheduler does not answer soon, callers use
 * the last known address, and the scheduler's answer is applied when it arrives. A store that the scheduler no longer
 * has is removed. Requests for a store that only other stores can reach are forwarded by one of those stores
 * (Detours.ts).
 */

import { type GrpcChannel, makeGrpcChannel } from "@reefkv/rpc"
import { type kvrpcpb, metapb, type StoreId } from "@reefkv/wire"
import { Clock, Effect, Exit, type Fiber, Result, Scope, Semaphore } from "effect"
import type { ClientStats } from "../contract/ClientStats.ts"
import type { KvError } from "../contract/KvError.ts"
import { serversOf } from "../contract/Servers.ts"
import type { PdClient } from "../pd/PdClient.ts"
import { isKnownToHave } from "../servers/abilities.ts"
import { whyAvoided } from "../servers/storeKinds.ts"
import { afterInput } from "../time/afterInput.ts"
import type { Defer } from "../time/Defer.ts"
import { monotonicMs } from "../time/monotonicMs.ts"
import { Detours } from "./Detours.ts"
import { type StoreConnection, StoreLinks } from "./StoreLinks.ts"

/**
 * The interval and the timeout of keepalive pings on a connection with open calls. A store that vanishes without
 * closing its socket is detected after their sum.
 */
const KEEPALIVE_MS = 10_000
const KEEPALIVE_TIMEOUT_MS = 3_000
/** The timeout for an address from the scheduler; the caller may try again. */
const RESOLVE_MS = 5_000
/** How long to wait for the scheduler before the last known address is used. */
const PATIENCE_MS = 300

export type { StoreConnection }

export interface StoresOptions {
  readonly connectionsPerStore: number
  readonly batchMax: number
  /** Whether the connections keep the process alive. See GrpcChannelOptions. */
  readonly keepsProcess: boolean
  /** Returns how much longer writes that cannot be retried will wait for this store's responses. */
  readonly awaitedMs: (id: StoreId) => number
  /** The addresses that have responded to the probe for the API version. */
  readonly answered?: Pick<ReadonlySet<string>, "has">
  readonly defer: Defer
  readonly fork: (effect: Effect.Effect<void>) => Fiber.Fiber<void>
}

/** The result of resolving a store. It is undefined if the store does not exist, or if the client avoids it. */
type Resolved = Result.Result<StoreConnection | undefined, KvError>

export interface Stores {
  /** Returns the connection to a store, or undefined if the scheduler must be asked for its address first. */
  readonly connected: (id: StoreId) => StoreConnection | undefined
  /** Asks the scheduler for the address and connects. `done` is called exactly once, later. */
  readonly resolve: (id: StoreId, done: (resolved: Resolved) => void) => void
  /**
   * Marks a store whose address must be requested again before its next use, because it failed or the address belongs
   * to another store.
   */
  readonly suspect: (id: StoreId) => void
  /**
   * Reports that a call to the store has had no response for some time, or has lost its connection. This checks whether
   * another store can forward to it.
   */
  readonly onSilence?: (id: StoreId) => void
  /** Fails the requests that are still waiting for a connection to the store. They count as not sent. */
  readonly giveUpConnecting?: (id: StoreId) => void
  /** True if the store has ever answered this client at its present address. */
  readonly hasAnswered?: (id: StoreId) => boolean
  /** Returns the reason why the client does not connect to a store that the scheduler has listed, if there is one. */
  readonly whyAvoided?: (id: StoreId) => string | undefined
  readonly stats: () => Pick<ClientStats, "openRequests" | "lookUps">
  /**
   * True if there is only one store, and it answers every request unless its connection ends. Attempts then never time
   * out on their own.
   */
  readonly answersAll?: boolean
  /**
   * True if the store runs on the thread of a program, which is either this program or the process that owns a shared
   * directory.
   */
  readonly isEmbedded?: boolean
  /**
   * Runs KvRead synchronously, and returns undefined if the answer would have to wait. It is absent while the store is
   * in another process.
   */
  readonly readNow?: ((request: kvrpcpb.ReadRequest) => kvrpcpb.ReadResponse | undefined) | undefined
}

type Waiting = Array<(resolved: Resolved) => void>
const tellAll = (waiting: Waiting, resolved: Resolved): void => {
  for (const tell of waiting.splice(0)) tell(resolved)
}

interface Entry {
  readonly links: StoreLinks
  readonly scope: Scope.Closeable
  suspect: boolean
}

export const makeStores = Effect.fnUntraced(function* (
  pd: PdClient,
  options: StoresOptions
): Effect.fn.Return<Stores, never, Scope.Scope> {
  const scope = yield* Effect.scope
  const clock = yield* Clock.Clock
  const entries = new Map<StoreId, Entry>()
  /** The last known addresses. */
  const addresses = new Map<StoreId, string>()
  /**
   * The stores that the client avoids, with the reasons. They are left out of `addresses`, so no request can reach
   * them.
   */
  const avoided = new Map<StoreId, string>()
  /** Open requests to the scheduler, with the callers that wait for them. */
  const resolving = new Map<StoreId, Waiting>()
  const defer = afterInput(options.defer, () => monotonicMs(clock))

  const connect = Effect.fnUntraced(function* (storeId: StoreId, address: string): Effect.fn.Return<Entry> {
    const own = yield* Scope.fork(scope)
    const openChannel = makeGrpcChannel(address, {
      reconnectBackoffMs: 20,
      reconnectBackoffMaxMs: 1_000,
      keepaliveMs: KEEPALIVE_MS,
      keepaliveTimeoutMs: KEEPALIVE_TIMEOUT_MS,
      awaitedMs: () => options.awaitedMs(storeId),
      keepsProcess: options.keepsProcess
    })
    const channels: Array<GrpcChannel> = []
    for (let i = 0; i < options.connectionsPerStore; i++) channels.push(yield* Scope.provide(openChannel, own))
    const drains = isKnownToHave({ pd }, "drainNotices")
    const links = new StoreLinks({ storeId, address }, channels, { ...options, defer, drains, openChannel })
    // Finalizers run in reverse order: fail all requests of the lanes before the channels cancel their streams.
    yield* Scope.addFinalizer(
      own,
      Effect.sync(() => links.close())
    )
    return { links, scope: own, suspect: false }
  })

  /** Connects the store to this address, or removes it if the address is undefined. */
  const point = Effect.fnUntraced(function* (
    storeId: StoreId,
    address: string | undefined
  ): Effect.fn.Return<StoreConnection | undefined> {
    const entry = entries.get(storeId)
    if (entry !== undefined && entry.links.direct.address === address) {
      entry.suspect = false
      return connectionOf(entry)
    }
    if (entry !== undefined) {
      entries.delete(storeId)
      yield* Scope.close(entry.scope, Exit.void)
    }
    if (address === undefined) return undefined
    const made = yield* connect(storeId, address)
    entries.set(storeId, made)
    return connectionOf(made)
  })
  /** Serializes `point`, because a late answer of the scheduler can coincide with a use of the last known address. */
  const pointing = yield* Semaphore.make(1)
  const pointTo = (storeId: StoreId, address: string | undefined) => pointing.withPermits(1)(point(storeId, address))

  const detours = new Detours({
    fork: options.fork,
    storeIds: () => addresses.keys(),
    answers: Effect.fnUntraced(function* (storeId, via) {
      const target = entries.get(storeId)?.links
      if (target === undefined || via === undefined) return target !== undefined && (yield* target.answers())
      if (!entries.has(via)) yield* pointTo(via, addresses.get(via))
      return yield* entries.get(via)?.links.answers(target.direct) ?? Effect.succeed(false)
    }),
    onDetour: (storeId) => {
      for (const { links } of [...entries.values()]) links.abandon(storeId)
    }
  })
  const connectionOf = ({ links: { direct } }: Entry): StoreConnection => {
    const via = detours.viaOf(direct.storeId)
    return (via === undefined ? undefined : entries.get(via)?.links.forwardingTo(direct)) ?? direct
  }

  const remember = (store: metapb.Store): void => {
    const why = whyAvoided(store, serversOf({ pd }).known()?.name === "ReefKV")
    if (why !== undefined) avoided.set(store.id, why)
    if (why !== undefined || store.address === "" || store.state === metapb.StoreState.Tombstone)
      addresses.delete(store.id)
    else addresses.set(store.id, store.address)
  }
  const ask = Effect.fnUntraced(function* (storeId: StoreId): Effect.fn.Return<StoreConnection | undefined, KvError> {
    const deadlineMs = monotonicMs(clock) + RESOLVE_MS
    if (addresses.has(storeId)) {
      const store = yield* pd.store(storeId, deadlineMs)
      if (store === undefined) addresses.delete(storeId)
      else remember(store)
    } else {
      // Ask for all stores, so that their addresses are known if the scheduler is unavailable later.
      const stores = yield* pd.allStores(deadlineMs)
      addresses.clear()
      avoided.clear()
      for (const store of stores) remember(store)
    }
    return yield* pointTo(storeId, addresses.get(storeId))
  })

  const useLast = Effect.fnUntraced(function* (storeId: StoreId, waiting: Waiting) {
    yield* Effect.sleep(PATIENCE_MS)
    const last = addresses.get(storeId)
    if (waiting.length > 0 && last !== undefined) tellAll(waiting, Result.succeed(yield* pointTo(storeId, last)))
  })

  return {
    connected: (id) => {
      const entry = entries.get(id)
      return entry === undefined || entry.suspect ? undefined : connectionOf(entry)
    },
    resolve: (id, done) => {
      const known = resolving.get(id)
      const waiting = known ?? []
      waiting.push(done)
      if (known === undefined) {
        resolving.set(id, waiting)
        options.fork(
          Effect.map(Effect.result(ask(id)), (resolved) => {
            resolving.delete(id)
            tellAll(waiting, resolved)
          })
        )
      }
      // Only the first waiting caller starts the timer, which all waiting callers share.
      if (waiting.length === 1 && addresses.has(id)) options.fork(useLast(id, waiting))
    },
    suspect: (id) => {
      const entry = entries.get(id)
      if (entry !== undefined) entry.suspect = true
    },
    onSilence: (id) => detours.check(id),
    giveUpConnecting: (id) => entries.get(id)?.links.giveUpConnecting(),
    hasAnswered: (id) =>
      entries.get(id)?.links.hasAnswered === true || options.answered?.has(addresses.get(id) ?? "") === true,
    whyAvoided: (id) => avoided.get(id),
    stats: () => {
      let openRequests = 0
      for (const { links } of entries.values()) openRequests += links.openRequests
      return { openRequests, lookUps: resolving.size }
    }
  }
})
