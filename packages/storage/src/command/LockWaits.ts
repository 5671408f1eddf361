/**
 * Requests that wait for the lock of a transaction. Each wait ends once, with one of these:
 *
 *   released    the lock was removed and this is the oldest transaction that waits for it, or the region changed: the request
 *               runs again
 *   expired     the wait took its longest time: the client asks again, and can look at the lock's transaction meanwhile
 *   deadlocked  the transactions would wait for each other
 *   refused     the storage closes
 *
 * A removed lock releases one request, because the next transaction takes the lock again. The others then wait for that one. If
 * the key stays free (the released client may have given up), the next request is released after `freeMsMax`.
 *
 * Deadlocks among the waits of this store are found at once. Waits that last are reported to a detector, which finds those
 * between stores. A transaction without locks is not reported, as in TiKV. It cannot be part of a deadlock, and each new holder
 * would cost two messages for each such wait.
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
/** Most waits are shorter than this, and then need no message to the detector. */
const reportAfterMs = 50
/** A released client that still wants the lock takes it sooner than this. As in TiKV (wake-up-delay-duration). */
const freeMsMax = 20

/** Finds deadlocks between the waits of all stores. */
export interface DeadlockDetector {
  /** Returns the end of the report. `onDeadlock` is called at most once, and not after that end. */
  readonly report: (waits: ReadonlyArray<WaitForEntry>, onDeadlock: (deadlock: kvrpcpb.Deadlock) => void) => () => void
}

export interface WaitEnds {
  /** With the transactions that held the lock last. */
  readonly released: (holders: ReadonlyArray<bigint>) => void
  readonly expired: () => void
  readonly deadlocked: (deadlock: kvrpcpb.Deadlock) => void
  readonly refused: (error: errorpb.Error) => void
}

type Wait = Pick<LockWait<unknown>, "key" | "userKey" | "startTs" | "holders" | "resourceGroupTag" | "isFirstLock">

interface Waiting {
  readonly regionId: RegionId
  readonly wait: Wait
  readonly queue: Queue
  /** One for each transaction that holds the lock. */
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
  /** How long each request has waited. In TiKV's buckets: 10 µs to 5 minutes. */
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
  }

  private report(one: Waiting): void {
    if (this.detector === undefined || one.wait.isFirstLock === true || !this.waiting.has(one)) return
    one.endReport = this.detector.report(one.entries, (deadlock) => {
      if (this.remove(one)) one.ends.deadlocked(deadlock)
    })
  }

  /** Receives all writes of the region that were applied. */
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

  private queueOf({ holders, key }: Wait): Queue {
    const name = mapKey(key)
    const found = this.queues.get(name)
    if (found !== undefined) {
      this.setHolders(found, holders)
      return found
    }
    const queue: Queue = { key: name, waiting: new Set(), holders, isFree: false }
    this.queues.set(name, queue)
    return queue
  }

  private releaseOldest(queue: Queue): void {
    queue.isFree = true
    let oldest: Waiting | undefined
    for (const one of queue.waiting) if (oldest === undefined || one.wait.startTs < oldest.wait.startTs) oldest = one
    if (oldest === undefined) return
    this.release([oldest])
    if (queue.waiting.size === 0) return
    const { holders } = queue
    const releaseNext = Effect.sync(() => {
      if (queue.isFree && queue.holders === holders) this.releaseOldest(queue)
    })
    this.fork(Effect.andThen(Effect.sleep(freeMsMax), releaseNext))
  }

  /** All requests wait for the new holder, which can close a circle. */
  private setHolders(queue: Queue, holders: ReadonlyArray<bigint>): void {
    queue.isFree = false
    if (holders.length === queue.holders.length && holders.every((ts, i) => ts === queue.holders[i])) return
    queue.holders = holders
    for (const one of [...queue.waiting]) {
      // A request that the client has sent again. It finds the lock of its own transaction, and succeeds.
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
    // The region is being changed by the caller. The requests read it in a later event-loop tick.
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

  /** False if the wait has already ended. */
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

const entriesOf = ({ holders, resourceGroupTag, startTs, userKey }: Wait): ReadonlyArray<WaitForEntry> => {
  const keyHash = fingerprint64(userKey)
  return holders.map((holderTs) =>
    deadlock.WaitForEntry.create({ txn: startTs, waitForTxn: holderTs, keyHash, key: userKey, resourceGroupTag })
  )
}
