/**
 * Builds the routing layer below the clients' methods: the region cache, the dispatcher and the settings. It works with
 * any scheduler and stores, whether they are on the network (networkClient.ts), in this process (packages/embedded) or
 * simulated (tests/sim). Closing its scope fails all open calls, and then closes the connections to the stores.
 *
 * Raw and transactional keys are in different regions, or are encoded differently in the same region. So each kind of
 * key has its own routing, and the two routings share the connections.
 */

import type { TokenSource } from "@reefkv/rpc"
import type { KeyCodec } from "@reefkv/wire"
import { batchSize, Memory, type MemoryPlan, shown } from "@reefkv/wire"
import { Clock, Effect, type Fiber, FiberSet, Random, Scheduler, type Scope } from "effect"
import { defaultTimeoutMs, wrongIsolation } from "../contract/arguments.ts"
import type { ClientStats } from "../contract/ClientStats.ts"
import { invalidArgument, KvError } from "../contract/KvError.ts"
import { guardedListener } from "../contract/listeners.ts"
import type { Isolation } from "../contract/options.ts"
import { Retries } from "../contract/Retries.ts"
import type { ContextBase, VersionSearch } from "../keyForm/KeyForm.ts"
import type { PdClient } from "../pd/PdClient.ts"
import { isKnownToHave } from "../servers/abilities.ts"
import type { Stores, StoresOptions } from "../store/Stores.ts"
import type { CallTraces } from "../tracing/CallTraces.ts"
import { Dispatcher } from "./Dispatcher.ts"
import { Locator, type RefusalOfLookUps } from "./Locator.ts"
import { RegionCache } from "./RegionCache.ts"
import type { GateSlot } from "./RestoreGate.ts"
import { type Refusal, Runner } from "./Runner.ts"

export interface RoutingParts {
  readonly pd: PdClient
  readonly makeStores: (
    options: Pick<StoresOptions, "awaitedMs" | "fork" | "defer">
  ) => Effect.Effect<Stores, never, Scope.Scope>
  readonly codec: KeyCodec
  readonly context: ContextBase
  readonly options: Partial<ClientOptions>
  readonly traces?: CallTraces | undefined
  /** Renews the client's access token. It is absent if the client has no renewable token. */
  readonly renewToken?: TokenSource["renew"]
  /** Decides whether the first routing refuses calls; see Runner. A closed client refuses all calls regardless. */
  readonly refusal?: Refusal
  readonly refusalOfLookUps?: RefusalOfLookUps
  /** The detection of the API version, if the encoding of keys is not known yet. */
  readonly search?: VersionSearch
}

/** Times are in milliseconds. */
export interface ClientOptions {
  /** The default timeout of calls. Default 15 000. */
  readonly timeoutMs: number
  /**
   * If a store does not answer within this time, another peer is tried, as long as `timeoutMs` allows. A write that
   * cannot be retried keeps waiting instead. Default 5 000.
   */
  readonly attemptTimeoutMs: number
  /** The maximum number of cached regions. Default 65 536. */
  readonly regionsMax: number
  /** The maximum number of open calls. Further calls fail. Default 65 536. */
  readonly openCallsMax: number
  /**
   * The maximum size of the changes that one watch buffers for its reader. A single larger transaction is still
   * buffered whole. If the reader falls further behind, the watch fetches the rest from the stores later. Default 16
   * MiB, or less in an embedded store with little `memory`.
   */
  readonly watchBytesMax: number
  /** The default isolation of transactions. Default `"serializable"`. */
  readonly isolation?: Isolation | undefined
  /**
   * Called when a running transaction has delayed a watch for five seconds, at most once a minute. Default: a process
   * warning.
   */
  readonly onWatchWarning?: ((message: string) => void) | undefined
}

/** Uses the default for each option that is not given. */
const withDefaults = (given: Partial<ClientOptions>, plan: MemoryPlan): ClientOptions => ({
  timeoutMs: given.timeoutMs ?? defaultTimeoutMs,
  attemptTimeoutMs: given.attemptTimeoutMs ?? 5_000,
  regionsMax: given.regionsMax ?? 65_536,
  openCallsMax: given.openCallsMax ?? 65_536,
  watchBytesMax: given.watchBytesMax ?? batchSize(plan, 16 * 1_048_576),
  isolation: given.isolation,
  onWatchWarning: guardedListener("onWatchWarning", given.onWatchWarning)
})

/** The options with their defaults. Fails if one is out of its range. */
export const settingsOf = (given: Partial<ClientOptions>): Effect.Effect<ClientOptions, KvError> =>
  Effect.withFiber((fiber) => checked(withDefaults(given, fiber.getRef(Memory))))

const checked = (options: ClientOptions): Effect.Effect<ClientOptions, KvError> => {
  for (const name of ["timeoutMs", "attemptTimeoutMs", "regionsMax", "openCallsMax", "watchBytesMax"] as const) {
    if (!(options[name] > 0))
      return Effect.fail(
        invalidArgument(
          `${name} must be ${typeof options[name] === "number" ? "greater than 0" : "a number"}, got ${shown(options[name])}`
        )
      )
  }
  const error = wrongIsolation(options.isolation)
  return error === undefined ? Effect.succeed(options) : Effect.fail(error)
}

const closedError = (): KvError => new KvError({ reason: "closed", message: "the client is closed" })

export interface Routing {
  readonly pd: PdClient
  readonly codec: KeyCodec
  readonly settings: ClientOptions
  /** True if the program has not set `settings.timeoutMs`, so that the timeout may grow for large calls. */
  readonly hasDefaultTimeout: boolean
  readonly cache: RegionCache
  readonly locator: Locator
  readonly stores: Stores
  readonly slot: GateSlot
  /** Sends a command to the leader of its region, and retries. */
  readonly runner: Runner
  /** Runs work that no call waits for. It is interrupted when the scope closes. */
  readonly fork: (effect: Effect.Effect<void>) => Fiber.Fiber<void>
  /**
   * Creates another routing over the same connections, for keys with a different codec. For `refusalOfLookUps`, see
   * LocatorOptions.
   */
  readonly forKeys: (codec: KeyCodec, refusal?: Refusal, refusalOfLookUps?: RefusalOfLookUps) => Routing
  /**
   * Waits until the API version is known and `codec` is final. Commands need not wait for this, because they encode
   * their keys only after their region is found.
   */
  readonly formKnown: (deadlineMs: number) => Effect.Effect<void, KvError>
  readonly renewToken: TokenSource["renew"]
  /**
   * The options for the fibers of promise-based calls, so that those fibers use the same Effect scheduler as all
   * others.
   */
  readonly runOptions: Effect.RunOptions
  /** The statistics cover all routings over these connections. */
  readonly stats: () => ClientStats
}

export const makeRouting = Effect.fnUntraced(function* (
  parts: RoutingParts
): Effect.fn.Return<Routing, KvError, Scope.Scope> {
  const { context, pd, renewToken, search } = parts
  const formKnown = search?.finish ?? (() => Effect.void)
  const settings = yield* settingsOf(parts.options)
  const { attemptTimeoutMs, openCallsMax, regionsMax } = settings
  const clock = yield* Clock.Clock
  const random = yield* Random.Random
  const scheduler = yield* Scheduler.Scheduler
  const tasks = scheduler.makeDispatcher()
  const defer = (task: () => void): void => tasks.scheduleTask(task, 0)
  const fibers = yield* FiberSet.make<void, never>()
  const fork = yield* FiberSet.runtime(fibers)()
  const all: Array<{ readonly cache: RegionCache; readonly locator: Locator; readonly dispatcher: Dispatcher }> = []
  const awaitedMs = (id: number): number => Math.max(0, ...all.map(({ dispatcher }) => dispatcher.awaitedMs(id)))
  const stores = yield* parts.makeStores({ awaitedMs, fork, defer })
  const retries = new Retries()
  const slot: GateSlot = {}
  let closed = false
  let drawnClockId: number | undefined
  const clockId = (): number | undefined => {
    // An embedded store has no other replicas, so no other leader can replace it.
    if (stores.isEmbedded || !isKnownToHave(parts, "clockReadings")) return undefined
    drawnClockId ??= Math.floor(random.nextDoubleUnsafe() * 2 ** 48)
    return drawnClockId
  }
  const stats = (): ClientStats => {
    const { lookUps, openRequests } = stores.stats()
    const sum = (count: (one: (typeof all)[number]) => number): number =>
      all.reduce((total, one) => total + count(one), 0)
    return {
      openCalls: sum(({ dispatcher }) => dispatcher.openCalls),
      cachedRegions: sum(({ cache }) => cache.size),
      openRequests,
      lookUps: lookUps + sum(({ locator }) => locator.openQuestions),
      fibers: [...fibers].length,
      retries: retries.all()
    }
  }
  const forKeys = (codec: KeyCodec, refusal?: Refusal, refusalOfLookUps?: RefusalOfLookUps): Routing => {
    const cache = new RegionCache({ codec, context, regionsMax })
    const locator = new Locator({ pd, cache, codec, clock, fork, defer, search, refusal: refusalOfLookUps })
    const { traces } = parts
    const limits = { attemptTimeoutMs, clockId, openCallsMax, renewToken, slot }
    const dispatcher = new Dispatcher({ cache, locator, stores, clock, random, fork, retries, traces, ...limits })
    all.push({ cache, locator, dispatcher })
    const runner = new Runner(dispatcher, clock, () => (closed ? closedError() : refusal?.()))
    return {
      pd,
      codec,
      settings,
      hasDefaultTimeout: parts.options.timeoutMs === undefined,
      cache,
      locator,
      stores,
      slot,
      runner,
      fork,
      forKeys,
      formKnown,
      stats,
      renewToken,
      runOptions: { scheduler }
    }
  }
  // Finalizers run in reverse order: fail all open calls before their fibers are interrupted.
  yield* Effect.addFinalizer(() =>
    Effect.sync(() => {
      closed = true
      for (const { dispatcher, locator } of all) {
        locator.close()
        dispatcher.close()
      }
    })
  )
  return forKeys(parts.codec, parts.refusal, parts.refusalOfLookUps)
})
