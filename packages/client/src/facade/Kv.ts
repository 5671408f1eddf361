/** Builds the promise-based `Store` on top of the Effect clients. */

import { Clock, Effect, Exit, Scope } from "effect"
import type { Clients } from "../clients/makeClients.ts"
import type { TxnClientService } from "../clients/TxnClient.ts"
import { toText } from "../contract/Bytes.ts"
import { invalidArgument, KvError } from "../contract/KvError.ts"
import { isOwnTransaction } from "../contract/ownTransaction.ts"
import type { RawClientService } from "../raw/RawClient.ts"
import { KeepProcess } from "../txn/requests/secondPhases.ts"
import type { ByteStore } from "./ByteStore.ts"
import { checkOptions, wrongOptions } from "./checkOptions.ts"
import { backgroundClock, hold, keepProcess, run } from "./idle.ts"
import { checkOfCaller, localProcess } from "./localProcess.ts"
import { optionNames as names } from "./optionNames.ts"
import { PromisedTransaction } from "./PromisedTransaction.ts"
import { snapshotOf } from "./promiseReads.ts"
import { scanOf } from "./Scan.ts"
import type { Store } from "./Store.ts"
import { watchOf } from "./Watch.ts"

/** The Effect clients under a store. They are closed together with it. */
export interface StoreClients {
  readonly client: RawClientService
  readonly txnClient: TxnClientService
}

/** A byte store with its clients, for programs that use Effect. */
export interface Kv extends ByteStore, StoreClients {}

/**
 * Opens clients in a scope that lasts until `close`. Their background work does not keep the process alive, except for
 * the second phases of two-phase commits.
 */
export const openClients = async <A>(opening: Effect.Effect<A, KvError, Scope.Scope>) => {
  const scope = Scope.makeUnsafe()
  const close = () => run(Scope.close(scope, Exit.void))
  try {
    const scoped = Effect.provideService(Scope.provide(opening, scope), KeepProcess, keepProcess)
    const clients = await run(Effect.provideServiceEffect(scoped, Clock.Clock, backgroundClock))
    return { clients, close }
  } catch (error) {
    await close()
    throw error
  }
}

/** Wraps the clients in a `Store`. The callback `close` is called at most once. */
export const makeKv = (clients: Clients, close: () => Promise<void>): Store & StoreClients => {
  const { raw: client, txn: txnClient } = clients
  const isEmbedded = "embedded" in clients
  const checkCaller = checkOfCaller()
  const { check, refused } = checksWith(checkCaller)
  let closing: Promise<void> | undefined
  const closeOnce = (): Promise<void> => {
    closing ??= hold(close())
    return closing
  }
  /**
   * Throws a clear error after `close`. Without this check, `watch` and `snapshot` would report that the scheduler or
   * an engine is closed.
   */
  const checkOpen = (): void => {
    if (closing !== undefined) throw new KvError({ reason: "closed", message: "the client is closed" })
  }
  return {
    client,
    txnClient,
    transaction: (body, options) => {
      const isOwn = isOwnTransaction(options)
      const refusal = refused("transaction", isOwn ? undefined : options, names.transaction)
      if (refusal !== undefined) return refusal
      if (typeof body !== "function") {
        return Promise.reject(invalidArgument(`transaction needs a function, got ${typeof body}`))
      }
      const start = () => txnClient.transactionAsync((txn) => body(new PromisedTransaction(txn)), options)
      // A call with its own `timeoutMs` skips the admission queue. It may be the renewal of a lease, which must not wait
      // behind a burst of transactions.
      return hold(options?.timeoutMs === undefined ? localProcess.paced(start, isEmbedded && isOwn) : start())
    },
    collectGarbage: async (options) => {
      checkOptions("collectGarbage", options, names.garbage)
      return run(txnClient.collectGarbage(options))
    },
    watch: (options) => {
      checkOpen()
      check("watch", options, names.watch)
      return watchOf(txnClient, options)
    },
    snapshot: (options) => {
      checkOpen()
      check("snapshot", options, names.snapshot)
      return snapshotOf(txnClient.snapshot(options))
    },
    get: (key, options) => refused("get", options, names.call) ?? hold(client.getAsync(key, options)),
    getString: async (key, options) => {
      check("getString", options, names.call)
      const value = await hold(client.getAsync(key, options))
      return value === undefined ? undefined : toText(value)
    },
    getMany: async (keys, options) => {
      check("getMany", options, names.call)
      return run(client.batchGet(keys, options))
    },
    put: (key, value, options) => refused("put", options, names.put) ?? hold(client.putAsync(key, value, options)),
    putMany: async (entries, options) => {
      check("putMany", options, names.put)
      return run(client.batchPut(entries, options))
    },
    delete: (key, options) => refused("delete", options, names.write) ?? hold(client.deleteAsync(key, options)),
    deleteMany: async (keys, options) => {
      check("deleteMany", options, names.write)
      return run(client.batchDelete(keys, options))
    },
    deleteRange: async (range, options) => {
      checkOptions("deleteRange", range, names.range)
      for (const [bound, value] of Object.entries(range)) {
        // Refuse an undefined bound, so that a variable that was never set does not delete everything.
        if (value === undefined) throw invalidArgument(`deleteRange: ${bound} is undefined`)
      }
      check("deleteRange", options, names.write)
      if (options?.atomic) throw invalidArgument("deleteRange: only writes of single keys can be atomic. Remove atomic")
      return run(client.deleteRange(range, options))
    },
    scan: (options) => {
      check("scan", options, names.scan)
      return scanOf(client.scan(options))
    },
    compareAndSwap: async (key, expected, value, options) => {
      check("compareAndSwap", options, names.put)
      return run(client.compareAndSwap(key, expected, value, options))
    },
    getTtl: async (key, options) => {
      check("getTtl", options, names.call)
      return run(client.getKeyTtl(key, options))
    },
    checksum: async (range, options) => {
      check("checksum", range, names.range)
      check("checksum", options, names.call)
      return run(client.checksum(range, options))
    },
    close: closeOnce,
    [Symbol.asyncDispose]: closeOnce
  }
}

/** Returns the checks of the caller and of the options, which run at the start of each call. */
const checksWith = (checkCaller: () => void) => ({
  check: (call: string, options: unknown, known: ReadonlyArray<string>): void => {
    checkCaller()
    if (options !== undefined) checkOptions(call, options, known)
  },
  /**
   * Like `check`, but returns a rejected promise for wrong options instead of throwing. Used by the frequent calls,
   * which are not async functions.
   */
  refused: (call: string, options: unknown, known: ReadonlyArray<string>): Promise<never> | undefined => {
    checkCaller()
    const error = options === undefined ? undefined : wrongOptions(call, options, known)
    return error === undefined ? undefined : Promise.reject(error)
  }
})
