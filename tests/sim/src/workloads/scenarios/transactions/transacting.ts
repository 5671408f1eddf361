/**
 * Helpers for scenarios with transactions. They run clients in their own processes, and split regions at transactional
 * keys.
 */
import type { ClientOptions, KvError, Transaction, TxnClientService } from "@reefkv/client"
import type { SimStore } from "@reefkv/sim"
import { compareBytes, encodeMemcomparable } from "@reefkv/wire"
import { Effect, Result } from "effect"
import { TxnProcess } from "../../TxnProcess.ts"
import { bytesOf, type Steps } from "../steps.ts"

/** The timeout of a call. It is longer than the TTL of a lock whose client has stopped. */
const timeoutMs = 10_000
/** The timeout of one attempt. It is longer than a store lets a request wait for a lock. */
const attemptTimeoutMs = 2_500

type Use<A> = (client: TxnClientService) => Effect.Effect<A, KvError>
/** A call that runs in the background while the scenario continues. */
export interface RunningCall<A> {
  result: Result.Result<A, KvError> | undefined
  endedMs: number
}

export class Transacting {
  private readonly s: Steps
  private processes = 0

  constructor(s: Steps) {
    this.s = s
  }

  process(options: Partial<ClientOptions> = {}): TxnProcess {
    const all = { timeoutMs, attemptTimeoutMs, ...options }
    return new TxnProcess(this.s.cluster, `client ${++this.processes}`, all)
  }

  begin<A>(what: string, use: Use<A>, process = this.process()): RunningCall<A> {
    const begun: RunningCall<A> = { result: undefined, endedMs: 0 }
    process.run(what, use, (result) => {
      begun.result = result
      begun.endedMs = this.s.world.nowMs
    })
    return begun
  }
  /** Waits until the call has ended, and returns its result. Fails the run if the call has failed. */
  end<A>(what: string, begun: RunningCall<A>): A {
    this.s.until(`${what} ends`, () => begun.result !== undefined, 2 * timeoutMs)
    const result = begun.result as Result.Result<A, KvError>
    if (Result.isFailure(result)) throw this.s.world.fail(`${what} failed: ${result.failure.message}`)
    return result.success
  }
  do<A>(what: string, use: Use<A>, process?: TxnProcess): A {
    return this.end(what, this.begin(what, use, process))
  }
  /** Reads the keys in a new snapshot. Returns "" for a key that does not exist. */
  read(...keys: ReadonlyArray<string>): ReadonlyArray<string> {
    const values = this.do(`read ${keys.join(" ")}`, (client) => client.snapshot().batchGet(keys))
    return values.map((value) => textOfValue(value))
  }

  /** Reads a key in a snapshot. The returned function continues with other keys in the same snapshot. */
  openSnapshot(
    first: string,
    options?: Parameters<TxnClientService["snapshot"]>[0]
  ): (...keys: ReadonlyArray<string>) => RunningCall<string> {
    let isOpen = false
    let wanted: ReadonlyArray<string> | undefined
    const begun = this.begin("a snapshot", (client) => {
      const at = client.snapshot(options)
      return Effect.gen(function* () {
        yield* at.get(first)
        isOpen = true
        while (wanted === undefined) yield* Effect.sleep(1)
        const values = yield* Effect.forEach(wanted, (key) => at.get(key))
        return values.map(textOfValue).join()
      })
    })
    this.s.until("the snapshot has read a key", () => isOpen)
    return (...keys) => {
      wanted = keys
      return begun
    }
  }

  /** Splits a region so that the transactional key becomes the start of a region. */
  split(key: string): void {
    const at = encodeMemcomparable(bytesOf(key))
    this.s.mustAdmin(
      `split at ${key}`,
      `${key}~`,
      () => ({ type: "split", splitKeys: [at] }),
      ({ startKey }) => compareBytes(startKey, at) === 0
    )
  }
  /**
   * Splits at `key`, and makes different stores lead the two regions. Returns the leader stores of the left and the
   * right region.
   */
  splitOverStores(key: string): readonly [SimStore, SimStore] {
    const { s } = this
    this.split(key)
    const left = s.leader("!").store
    s.transferLeader(`${key}~`, s.followers(`${key}~`).find((store) => store !== left) as SimStore)
    s.until("all leaders can calculate commit timestamps", () =>
      s.stores.every(({ running }) => running?.storage?.stats().leadersWithoutTimestamp === 0)
    )
    return [left, s.leader(`${key}~`).store]
  }
  untilWaiting(requests: number): void {
    const waiting = () => this.s.stores.reduce((sum, one) => sum + (one.running?.storage?.stats().lockWaits ?? 0), 0)
    this.s.until(`${requests} requests wait for locks`, () => waiting() === requests)
  }
}

export const textOfValue = (value: Uint8Array | undefined): string =>
  value === undefined ? "" : new TextDecoder().decode(value)

export const numberOf = (value: Uint8Array | undefined): number => Number(textOfValue(value))

/** Adds one to the key without locking it, and returns the previous number. */
export const increment = (txn: Transaction, key: string): Effect.Effect<number, KvError> =>
  Effect.map(txn.get(key), (value) => {
    txn.put(key, String(numberOf(value) + 1))
    return numberOf(value)
  })

/** Returns a transaction body that writes the value "new" to all the keys. */
export const writeAll =
  (keys: ReadonlyArray<string>) =>
  (txn: Transaction): Effect.Effect<void> =>
    Effect.sync(() => {
      for (const key of keys) txn.put(key, "new")
    })
