/**
 * The transactions of one client that wait for a rerun lock (RerunLock.ts), by the keys at which they have lost.
 *
 * This queue comes before the store's. It costs no request, so it is enough while all writers of a key are in this client. With
 * other writers, it lets only one transaction of this client wait in the store.
 */
import { mapKey } from "@reefkv/wire"
import { ChurnMap } from "@reefkv/wire/internal"
import type { KvError } from "../contract/KvError.ts"
import type { KeyItem } from "../contract/keys.ts"
import { KeyQueue, type QueuePosition } from "./KeyQueue.ts"

/** A conflict names the newest writer of its key, so only the last commits matter. */
const ownCommitsMax = 64

interface Claimed {
  positions: number
  /** Another client writes the key too, as the previous rerun has found. */
  isShared: boolean
  /** On a hot row each call gets it once, and a new error with its stack would be a large part of the call's cost. */
  conflict?: KvError
}

export class RerunQueue {
  private readonly queue = new KeyQueue()
  private readonly claimed = new ChurnMap<string, Claimed>()
  private readonly own = new BigUint64Array(ownCommitsMax)
  private commits = 0

  /** Call `leave` once for each position. */
  enter(keys: ReadonlyArray<Uint8Array>): QueuePosition {
    for (const key of keys) {
      const id = mapKey(key)
      const claimed = this.claimed.get(id)
      if (claimed === undefined) this.claimed.set(id, { positions: 1, isShared: false })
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

  /** One of the keys, if a rerun holds or awaits a rerun lock on it. */
  claimedOf(items: ReadonlyArray<KeyItem>): Uint8Array | undefined {
    return this.queue.size === 0 ? undefined : items.find(({ key }) => this.claimed.get(mapKey(key)) !== undefined)?.key
  }

  /** The conflict of an attempt that gives way at a key which `claimedOf` has returned. */
  conflictAt(key: Uint8Array, make: () => KvError): KvError {
    const claimed = this.claimed.get(mapKey(key))
    const conflict = claimed?.conflict ?? make()
    if (claimed !== undefined) claimed.conflict = conflict
    return conflict
  }

  isShared(key: Uint8Array): boolean {
    return this.claimed.get(mapKey(key))?.isShared === true
  }
  /** It is forgotten when the last position of the key has left. */
  setShared(key: Uint8Array, isShared: boolean): void {
    const claimed = this.claimed.get(mapKey(key))
    if (claimed !== undefined) claimed.isShared = isShared
  }

  onCommit(startTs: bigint): void {
    this.own[this.commits++ % ownCommitsMax] = startTs
  }
  /** A wrong answer costs a lock or an attempt, and no more. */
  isOwn(startTs: bigint): boolean {
    return this.own.includes(startTs)
  }
}
