/**
 * Queues the transactions of one client that are retried after a conflict (RerunLock.ts), by the keys on which they
 * conflicted.
 *
 * A transaction waits in this queue before it waits in the store's lock queue. This queue costs no request, and is
 * sufficient while all writers of a key are in this client. If other clients write the key too, it lets only one
 * transaction of this client wait in the store at a time.
 *
 * Reruns often stop writing, for example once the last seat is booked. Those that still wait would then take turns only
 * to read, so the queue lets them run at once.
 */
import { ChurnMap, mapKey } from "@reefkv/wire"
import type { KvError } from "../../contract/KvError.ts"
import type { KeyItem } from "../../contract/keys.ts"
import { KeyQueue, type QueuePosition } from "../locks/KeyQueue.ts"
import { BusyKeys } from "../turns/BusyKeys.ts"

/**
 * The number of this client's recent commits that are remembered. Older commits do not matter, because a conflict names
 * the newest writer of its key.
 */
const ownCommitsMax = 64
/** The writes of a key count as stopped after this many turns in a row without a write. */
const idleTurnsMin = 2

interface Claimed {
  positions: number
  /** True if the previous rerun found that another client writes the key too. */
  isShared: boolean
  /** The number of turns without a write since the last turn with one. */
  idleTurns: number
  /** The callbacks of `whenWritesStop`. */
  listeners?: Set<() => void>
  /**
   * The cached conflict error for this key. Every call on a hot row needs it, and creating an error with a stack trace
   * each time would be a large part of a call's cost.
   */
  conflict?: KvError
}

export class RerunQueue {
  /** The start keys of the ranges in which a rerun has recently waited for its turn, or lost despite it. */
  readonly busyRanges = new BusyKeys()
  private readonly queue = new KeyQueue()
  private readonly claimed = new ChurnMap<string, Claimed>()
  private readonly own = new BigUint64Array(ownCommitsMax)
  private commits = 0

  get isEmpty(): boolean {
    return this.queue.size === 0
  }

  /** Queues a rerun for the keys. The caller must call `leave` exactly once for the returned position. */
  enter(keys: ReadonlyArray<Uint8Array>): QueuePosition {
    for (const key of keys) {
      const id = mapKey(key)
      const claimed = this.claimed.get(id)
      if (claimed === undefined) this.claimed.set(id, { positions: 1, isShared: false, idleTurns: 0 })
      else claimed.positions++
    }
    return this.queue.enter(() => keys)
  }

  leave(position: QueuePosition, keys: ReadonlyArray<Uint8Array>): void {
    for (const key of keys) {
      const id = mapKey(key)
      const claimed = this.claimed.get(id)
      if (claimed !== undefined && --claimed.positions === 0) this.claimed.delete(id)
    }
    this.queue.leave(position)
  }

  /** Calls `listener` if the reruns of a key stop writing. Returns a function that removes the listener. */
  whenWritesStop(keys: ReadonlyArray<Uint8Array>, listener: () => void): () => void {
    const all = keys.flatMap((key) => this.claimed.get(mapKey(key)) ?? [])
    for (const claimed of all) {
      claimed.listeners ??= new Set()
      claimed.listeners.add(listener)
    }
    return () => {
      for (const { listeners } of all) listeners?.delete(listener)
    }
  }

  /** Records the end of a call that had the turn for the keys. Call this before `leave`. */
  onTurnEnded(keys: ReadonlyArray<Uint8Array>, { hasWritten }: { readonly hasWritten: boolean }): void {
    for (const key of keys) {
      const claimed = this.claimed.get(mapKey(key))
      if (claimed === undefined) continue
      claimed.idleTurns = hasWritten ? 0 : claimed.idleTurns + 1
      if (claimed.idleTurns >= idleTurnsMin) for (const listener of claimed.listeners ?? []) listener()
    }
  }

  /** Returns the first of the keys for which a rerun holds or awaits a rerun lock. */
  claimedOf(items: ReadonlyArray<KeyItem>): Uint8Array | undefined {
    return this.queue.size === 0 ? undefined : items.find(({ key }) => this.claimed.get(mapKey(key)) !== undefined)?.key
  }

  /** True if reruns of this client wait for the range that begins at `start`, or those of other clients probably do. */
  isWanted(start: Uint8Array, nowMs: number): boolean {
    return this.claimed.get(mapKey(start)) !== undefined || this.busyRanges.has(start, nowMs)
  }

  /** Returns the conflict error for an attempt that aborts because `claimedOf` returned `key`. The error is cached. */
  conflictAt(key: Uint8Array, make: () => KvError): KvError {
    const claimed = this.claimed.get(mapKey(key))
    const conflict = claimed?.conflict ?? make()
    if (claimed !== undefined) claimed.conflict = conflict
    return conflict
  }

  isShared(key: Uint8Array): boolean {
    return this.claimed.get(mapKey(key))?.isShared === true
  }
  /**
   * Records whether other clients write the key. The flag is dropped when the last rerun for the key leaves the queue.
   */
  setShared(key: Uint8Array, isShared: boolean): void {
    const claimed = this.claimed.get(mapKey(key))
    if (claimed !== undefined) claimed.isShared = isShared
  }

  onCommit(startTs: bigint): void {
    this.own[this.commits++ % ownCommitsMax] = startTs
  }
  /**
   * Returns true if this client recently committed the transaction. A wrong answer only costs an extra lock or attempt.
   */
  isOwn(startTs: bigint): boolean {
    return this.own.includes(startTs)
  }
}
