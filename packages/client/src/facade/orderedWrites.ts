/** Sends the raw writes, the transactions, the snapshots and the close of a store through a WriteQueue. */
import { isBytes } from "@reefkv/wire"
import { boundsOf, keyItems, pairItems, timeoutOf } from "../contract/arguments.ts"
import type { Bytes } from "../contract/Bytes.ts"
import { own as ownBytes, toKey, toValue } from "../contract/Bytes.ts"
import type { CallOptions } from "../contract/options.ts"
import { realTimers } from "../time/realTimers.ts"
import type { Claim } from "../txn/locks/KeyQueue.ts"
import { ofThisMoment } from "../txn/reads/ReadTimestamp.ts"
import { AwaitedCalls } from "./AwaitedCalls.ts"
import type { ByteStore } from "./ByteStore.ts"
import { checkOptions } from "./checkOptions.ts"
import { hold } from "./idle.ts"
import { optionNames as names } from "./optionNames.ts"
import { RawTransaction } from "./RawTransaction.ts"
import { Replays } from "./Replays.ts"
import { reachabilityProbe } from "./reachabilityProbe.ts"
import type { Store, StoreTransaction } from "./Store.ts"
import { checkingSurplus, checkSurplus } from "./surplusArguments.ts"
import { type QueueClock, WriteQueue } from "./WriteQueue.ts"

const rawKeys = Symbol("raw keys")

type RawWrites = Pick<ByteStore, "compareAndSwap" | "delete" | "deleteMany" | "deleteRange" | "put" | "putMany">

/**
 * Wraps the raw writes so that they go through the queue. Each call copies its arguments at once, because the program
 * may reuse its buffers while the call waits.
 */
const orderedWrites = (store: RawWrites, queue: WriteQueue): RawWrites => {
  const inOrder = <Options extends CallOptions, A>(
    claim: Claim,
    options: Options | undefined,
    write: (options: Options | undefined) => Promise<A>
  ): Promise<A> => {
    const timeoutMs = options?.timeoutMs === undefined ? undefined : timeoutOf(options, 0)
    const endMs = timeoutMs === undefined ? undefined : queue.clock.nowMs() + timeoutMs
    return queue.run(
      rawKeys,
      claim,
      (permit) => {
        permit.begin()
        if (options === undefined || endMs === undefined) return write(options)
        return write({ ...options, timeoutMs: Math.max(1, Math.round(endMs - queue.clock.nowMs())) })
      },
      timeoutMs
    )
  }
  return {
    put: async (givenKey, givenValue, options) => {
      const [key, value] = [toKey(givenKey), kept(givenValue)]
      return inOrder(key, copied("put", options, names.put), (own) => store.put(key, value, own))
    },
    delete: async (givenKey, options) => {
      const key = toKey(givenKey)
      return inOrder(key, copied("delete", options, names.write), (own) => store.delete(key, own))
    },
    compareAndSwap: async (givenKey, givenExpected, givenValue, options) => {
      const [key, value] = [toKey(givenKey), kept(givenValue)]
      const expected = givenExpected === undefined ? undefined : kept(givenExpected)
      return inOrder(key, copied("compareAndSwap", options, names.put), (own) =>
        store.compareAndSwap(key, expected, value, own)
      )
    },
    putMany: async (given, options) => {
      const entries = pairItems(given, checkEntrySurplus).map(({ key, value }) => [key, value] as const)
      const claim = () => entries.map(([key]) => key)
      return inOrder(claim, copied("putMany", options, names.put), (own) => store.putMany(entries, own))
    },
    deleteMany: async (given, options) => {
      const keys = keyItems(given).map(({ key }) => key)
      const claim = () => keys
      return inOrder(claim, copied("deleteMany", options, names.write), (own) => store.deleteMany(keys, own))
    },
    deleteRange: async (given, options) => {
      checkOptions("deleteRange", given, names.range)
      const claim = boundsOf(given)
      // Pass a missing or undefined bound on unchanged, so that the store can refuse such a range.
      const range = Object.fromEntries(Object.entries(given).map(([name, bound]) => [name, bound && kept(bound)]))
      return inOrder(claim, copied("deleteRange", options, names.write), (own) => store.deleteRange(range, own))
    }
  }
}

const checkEntrySurplus = (parts: ReadonlyArray<unknown>): void =>
  checkSurplus("an entry of putMany", 2, parts, "Give ttlSeconds in the options of putMany, or use put for each key")

const kept = (value: Bytes): Bytes => (typeof value === "string" ? value : toValue(value))

const copyOfKey = (key: unknown): unknown => (isBytes(key) ? ownBytes(key) : key)

const copied = <Options extends object>(call: string, options: Options | undefined, known: ReadonlyArray<string>) => {
  if (options === undefined) return undefined
  checkOptions(call, options, known)
  return { ...options }
}

const clientClock: QueueClock = {
  nowMs: () => Number(realTimers.monotonicNanos()) / 1e6,
  pause: (ms, signal) =>
    new Promise((resolve) => {
      const end = (): void => {
        realTimers.clearTimeout(timer)
        resolve()
      }
      const timer = realTimers.setTimeout(end, ms)
      signal.addEventListener("abort", end)
    })
}

const argumentCounts = {
  checksum: 2,
  close: 0,
  collectGarbage: 1,
  compareAndSwap: 4,
  delete: 2,
  deleteMany: 2,
  deleteRange: 2,
  get: 2,
  getMany: 2,
  getString: 2,
  getTtl: 2,
  put: 3,
  putMany: 2,
  scan: 1,
  snapshot: 1,
  transaction: 2,
  watch: 1
}

type ForProgram<Given extends Store> = Omit<Given, keyof Store> & ByteStore

/**
 * Returns a store as a program sees it: behind the write queue, and without the internal operations of transactions and
 * watches. Its `close` lets the accepted writes and transactions finish.
 */
export const throughQueue = <Given extends Store>(store: Given, queue: WriteQueue): ForProgram<Given> => {
  const transaction: ByteStore["transaction"] = (body, options) => {
    if (typeof body !== "function") return store.transaction(body, options)
    const replays = new Replays(copyOfKey)
    const untilClosed = async (txn: StoreTransaction) => {
      replays.onRun()
      const awaited = new AwaitedCalls(txn)
      const result = await body(new RawTransaction(txn, awaited, replays))
      const checking = awaited.check()
      if (checking !== undefined) await checking
      if (queue.snapshots !== undefined) await queue.snapshots
      queue.checkNotGivenUp()
      return result
    }
    return queue.track("transactions", () => store.transaction(untilClosed, options))
  }
  const snapshot: ByteStore["snapshot"] = (options) => {
    const marked = { ...copied("snapshot", options, names.snapshot), [ofThisMoment]: true }
    const view = store.snapshot(marked)
    if (marked.timestamp === undefined) queue.onSnapshot(view.timestamp())
    return view
  }
  const watch: ByteStore["watch"] = (options) => {
    const { pagesInBackground, ...forProgram } = store.watch(options)
    return forProgram
  }
  let closing: Promise<void> | undefined
  const close = (): Promise<void> => (closing ??= hold(queue.close(reachabilityProbe(store)).then(() => store.close())))
  const queued = {
    ...store,
    ...orderedWrites(store, queue),
    snapshot,
    transaction,
    watch,
    close,
    [Symbol.asyncDispose]: close
  }
  checkingSurplus<ByteStore>(queued, argumentCounts)
  return queued
}

/**
 * Wraps a store in a new write queue. Used for a client without a database, which would otherwise provide the queue.
 */
export const withOrderedWrites = <Given extends Store>(
  store: Given,
  timeoutMs: number | undefined
): ForProgram<Given> => throughQueue(store, new WriteQueue(clientClock, timeoutMs))
