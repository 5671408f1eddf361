/**
 * Queues the requests that wait for the lock of another transaction. Each wait ends exactly once, in one of these ways:
 *
 * - released: the lock was removed and this is the oldest waiting transaction, or the region changed. The request runs
 *   again.
 * - expired: the wait timed out. The client can check the status of the lock's transaction, and then asks again.
 * - deadlocked: the transactions would wait for each other.
 * - refused: the storage is closing.
 *
 * Removing a lock wakes only one request, because its transaction will take the lock and the other requests would wait
 * again. If the key stays free, for example because that client has given up, the next request is woken after
 * `freeMsMax`. Observers take no lock, so they are all woken, and they are not part of any deadlock.
 *
 * Deadlocks among the waits of this store are found at once. Longer waits are reported to a detector, which finds
 * deadlocks that span stores. The wait of a transaction without locks is not reported, as in TiKV. Such a wait cannot
 * be part of a deadlock, and reporting it would cost two messages whenever the lock's holder changes.
 */
import { Histogram, type WriteCommand } from "@reefkv/core"
import { deadlock, type errorpb, fingerprint64, type kvrpcpb, mapKey, type RegionId } from "@reefkv/wire"
import { Effect, Exit } from "effect"
import { decodeStoredLock, locksIn } from "../mvcc/SharedLocks.ts"
import { type Fork, storeStopping } from "../region/SlicedReads.ts"
import type { LockWait } from "./Command.ts"
import { type WaitForEntry, WaitGraph } from "./WaitGraph.ts"

/** The longest wait, as in TiKV. Clients that want to wait longer ask again. */
export const lockWaitMsMax = 1_000
/** A wait is reported to the deadlock detector only after this time. Most waits are shorter, and so cost no message. */
const reportAfterMs = 50
/**
 * How long a key may stay free before the next waiter is woken. A woken client that still wants the lock takes it
 * sooner. The value is TiKV's `wake-up-delay-duration`.
 */
const freeMsMax = 20

/** Finds deadlocks between the waits of all stores. */
export interface DeadlockDetector {
  /**
   * Reports waits, and returns a function that withdraws them. `onDeadlock` is called at most once, and never after the
   * withdrawal.
   */
  readonly report: (waits: ReadonlyArray<WaitForEntry>, onDeadlock: (deadlock: kvrpcpb.Deadlock) => void) => () => void
}

export interface WaitEnds {
  /** Called when the request should run again. `holders` are the transactions that last held the lock. */
  readonly released: (holders: ReadonlyArray<bigint>) => void
  readonly expired: () => void
  readonly deadlocked: (deadlock: kvrpcpb.Deadlock) => void
  readonly refused: (error: errorpb.Error) => void
}

type Wait = Omit<LockWait<unknown>, "maxMs" | "onReleased" | "onDeadlock">

interface Waiting {
  readonly regionId: RegionId
  readonly wait: Wait
  readonly queue: Queue
  /** The edges in the wait-for graph, one for each transaction that holds the lock. */
  entries: ReadonlyArray<WaitForEntry>
  readonly ends: WaitEnds
  readonly startedMs: number
  endReport?: () => void
}

/** The requests that wait for one key. */
interface Queue {
  readonly key: string
  readonly waiting: Set<Waiting>
  holders: ReadonlyArray<bigint>
  isFree: boolean
}

export class LockWaits {
  private readonly fork: Fork
  private readonly max: number
  private readonly waiting = new Set<Waiting>()
  private readonly queues = new Map<string, Queue>()
  private readonly graph = new WaitGraph()
  private readonly detector: DeadlockDetector | undefined
  private readonly monotonicMs: () => number
  /** How long each request has waited. The buckets are TiKV's, from 10 µs to 5 minutes. */
  readonly durations: Histogram = new Histogram({ firstMs: 0.01, buckets: 26 })

  /** Without a detector, deadlocks between stores last until one of the clients gives up. */
  constructor(fork: Fork, max: number, monotonicMs: () => number, detector?: DeadlockDetector) {
    this.fork = fork
    this.max = max
    this.monotonicMs = monotonicMs
    this.detector = detector
  }

  get size(): number {
    return this.waiting.size
  }

  entries(): ReadonlyArray<WaitForEntry> {
    return [...this.waiting].flatMap(({ entries }) => entries)
  }

  add(regionId: RegionId, wait: Wait, waitMs: number, ends: WaitEnds): void {
    const entries = entriesOf(wait)
    for (const entry of entries) {
      const found = this.graph.deadlockOf(entry)
      if (found === undefined) continue
      ends.deadlocked(found)
      return
    }
    if (waitMs <= 0 || this.waiting.size >= this.max) {
      ends.expired()
      return
    }
    const queue = this.queueOf(wait)
    const one: Waiting = { regionId, wait, queue, entries, ends, startedMs: this.monotonicMs() }
    this.waiting.add(one)
    queue.waiting.add(one)
    for (const entry of entries) this.graph.add(entry)
    const expire = (exit: Exit.Exit<void>) =>
      Effect.sync(() => {
        if (!this.remove(one)) return
        if (Exit.isSuccess(exit)) ends.expired()
        else ends.refused(storeStopping())
      })
    const shortMs = Math.min(waitMs, reportAfterMs)
    this.fork(
      Effect.sleep(shortMs).pipe(
        Effect.andThen(Effect.sync(() => this.report(one))),
        Effect.andThen(Effect.sleep(waitMs - shortMs)),
        Effect.onExit(expire),
        Effect.asVoid
      )
    )
    if (wait.isTurn === true && queue.isFree) this.releaseOldest(queue, one)
  }

  private report(one: Waiting): void {
    if (
      this.detector === undefined ||
      one.wait.isFirstLock === true ||
      one.entries.length === 0 ||
      !this.waiting.has(one)
    )
      return
    one.endReport = this.detector.report(one.entries, (deadlock) => {
      if (this.remove(one)) one.ends.deadlocked(deadlock)
    })
  }

  /** Updates the queues from applied writes. A deleted lock wakes a waiter, and a new lock changes the holders. */
  onWritten(writes: ReadonlyArray<WriteCommand>): void {
    if (this.waiting.size === 0) return
    for (const write of writes) {
      if (write.cf !== "lock" || write.type === "deleteRange") continue
      const queue = this.queues.get(mapKey(write.key))
      if (queue === undefined) continue
      if (write.type === "delete") this.releaseOldest(queue)
      else
        this.setHolders(
          queue,
          locksIn(decodeStoredLock(write.value)).map(({ startTs }) => startTs)
        )
    }
  }

  /** True if requests wait for a key whose lock was removed. */
  isFree(key: Uint8Array): boolean {
    return this.waiting.size > 0 && this.queues.get(mapKey(key))?.isFree === true
  }

  /** Wakes the next request of such a key, without the delay of `freeMsMax`. */
  wakeNext(key: Uint8Array): void {
    const queue = this.queues.get(mapKey(key))
    if (queue?.isFree === true) this.releaseOldest(queue)
  }

  private queueOf({ holders, key }: Wait): Queue {
    const name = mapKey(key)
    const found = this.queues.get(name)
    if (found !== undefined) {
      if (holders.length > 0) this.setHolders(found, holders)
      return found
    }
    const queue: Queue = { key: name, waiting: new Set(), holders, isFree: false }
    this.queues.set(name, queue)
    return queue
  }

  private releaseOldest(queue: Queue, except?: Waiting): void {
    queue.isFree = true
    const observers: Array<Waiting> = []
    let oldest: Waiting | undefined
    for (const one of queue.waiting) {
      if (one === except) continue
      if (one.wait.isObserver === true) observers.push(one)
      else if (oldest === undefined || one.wait.startTs < oldest.wait.startTs) oldest = one
    }
    this.release(oldest === undefined ? observers : [oldest, ...observers])
    if (queue.waiting.size === 0) return
    const { holders } = queue
    const releaseNext = Effect.sync(() => {
      if (queue.isFree && queue.holders === holders) this.releaseOldest(queue)
    })
    this.fork(Effect.andThen(Effect.sleep(freeMsMax), releaseNext))
  }

  /** Points all waiters of the key at its new lock holders, and checks whether that creates a deadlock. */
  private setHolders(queue: Queue, holders: ReadonlyArray<bigint>): void {
    queue.isFree = false
    if (holders.length === queue.holders.length && holders.every((ts, i) => ts === queue.holders[i])) return
    queue.holders = holders
    for (const one of [...queue.waiting]) {
      // The waiter's own transaction now holds the lock, so this is a retried request. Run it again, and it will
      // succeed.
      if (holders.includes(one.wait.startTs)) {
        this.release([one])
        continue
      }
      for (const entry of one.entries) this.graph.remove(entry)
      one.entries = entriesOf({ ...one.wait, holders })
      const found = one.entries.map((entry) => this.graph.deadlockOf(entry)).find((deadlock) => deadlock !== undefined)
      for (const entry of one.entries) this.graph.add(entry)
      if (found !== undefined) {
        if (this.remove(one)) one.ends.deadlocked(found)
      } else if (one.endReport !== undefined) {
        one.endReport()
        this.report(one)
      }
    }
  }

  releaseRegion(regionId: RegionId): void {
    if (this.waiting.size === 0) return
    const ofRegion = [...this.waiting].filter((one) => one.regionId === regionId)
    // Wake the requests in a later event-loop tick, because the caller is still changing the region.
    if (ofRegion.length > 0)
      this.fork(
        Effect.andThen(
          Effect.yieldNow,
          Effect.sync(() => this.release(ofRegion))
        )
      )
  }

  private release(some: ReadonlyArray<Waiting>): void {
    for (const one of some) if (this.remove(one)) one.ends.released(one.queue.holders)
  }

  /** Removes a wait from all queues. Returns false if it has already ended. */
  private remove(one: Waiting): boolean {
    if (!this.waiting.delete(one)) return false
    this.durations.observe(this.monotonicMs() - one.startedMs)
    const { queue } = one
    queue.waiting.delete(one)
    if (queue.waiting.size === 0 && this.queues.get(queue.key) === queue) this.queues.delete(queue.key)
    for (const entry of one.entries) this.graph.remove(entry)
    one.endReport?.()
    return true
  }
}

const entriesOf = (wait: Wait): ReadonlyArray<WaitForEntry> => {
  const { holders, resourceGroupTag, startTs, userKey } = wait
  if (wait.isObserver === true || wait.isTurn === true) return []
  const keyHash = fingerprint64(userKey)
  return holders.map((holderTs) =>
    deadlock.WaitForEntry.create({ txn: startTs, waitForTxn: holderTs, keyHash, key: userKey, resourceGroupTag })
  )
}
