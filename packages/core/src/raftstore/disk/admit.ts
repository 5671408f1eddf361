/**
 * The checks that can refuse a store's start. They run before its files are opened and perhaps converted, so a refused
 * start changes no byte.
 */
import type { EngineError, Peek } from "@reefkv/engine"
import { type ApiVersion, metapb } from "@reefkv/wire"
import { Effect } from "effect"
import type { SchedulerClientService, SchedulerError } from "../contract/SchedulerClient.ts"
import { type BootstrapError, checkIdent, retryUnavailable } from "./bootstrap.ts"
import { readEngine } from "./readEngine.ts"
import { readStoreIdent, type StoreIdent } from "./records.ts"

/** Reads the store's ident. Returns undefined if no store has started in the directory. */
export const peekIdent = (peek: Pick<Peek, "getConstant">): Effect.Effect<StoreIdent | undefined, EngineError> =>
  readEngine(() => readStoreIdent({ get: peek.getConstant }))

/**
 * Fails if the store must not start on this directory. The id in `store` is not set yet: it is read from the directory.
 */
export const admitStore = Effect.fnUntraced(function* (
  peek: Peek,
  scheduler: SchedulerClientService,
  store: metapb.Store,
  apiVersion: ApiVersion
): Effect.fn.Return<void, EngineError | SchedulerError | BootstrapError> {
  const known = yield* peekIdent(peek)
  if (known === undefined && (yield* readEngine(peek.isEmpty))) return
  yield* checkIdent(known, peek.isEmpty, scheduler, apiVersion)
  // Probe whether the scheduler would accept this store. It refuses a removed store, a second process of the same
  // store, and an address that a running store uses.
  if (known !== undefined && (yield* retryUnavailable(scheduler.isBootstrapped))) {
    const run = metapb.StoreRun.create({ isProbe: true, abilities: metapb.StoreAbilities.create({ canMerge: true }) })
    yield* retryUnavailable(scheduler.putStore(metapb.Store.create({ ...store, id: known.storeId, apiVersion, run })))
  }
})
