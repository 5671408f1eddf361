/** Iterates over the locks in a range that block a read, in scan order. */

import type { RowCursor } from "@reefkv/engine"
import { type ReadView, versionBytes } from "@reefkv/engine"
import { compareBytes, type KeyRange, nextKey, slabDecoded } from "@reefkv/wire"
import type { LockRecord } from "./LockRecord.ts"
import type { MvccKey } from "./MvccKey.ts"
import type { MvccReader } from "./MvccReader.ts"
import { blocksRead, type MvccRead } from "./read.ts"
import { decodeStoredLock } from "./SharedLocks.ts"

/** Locks that are read at once. */
const locksAtOnce = 64
/** The maximum number of batches that `preload` reads. */
const preloadsMax = 16

export interface Locked {
  readonly key: MvccKey
  readonly lock: LockRecord
}

export const keyOf = (stored: Uint8Array): MvccKey => ({ user: slabDecoded(stored), stored })

export class LockCursor {
  private readonly read: MvccRead
  private readonly reverse: boolean
  private start: Uint8Array
  private end: Uint8Array
  private isExhausted: boolean
  private loaded: Array<Locked> = []
  private at = 0
  private isPreloaded = false

  constructor({ end, start }: KeyRange, read: MvccRead, reverse: boolean) {
    this.start = start
    this.end = end
    this.read = read
    this.reverse = reverse
    this.isExhausted = !read.checksLocks
  }

  /**
   * Loads locks until it finds the first blocking lock, or has read `preloadsMax` batches. Only the first call does
   * anything.
   */
  preload({ view }: MvccReader): void {
    if (this.isPreloaded) return
    this.isPreloaded = true
    for (let i = 0; i < preloadsMax && this.needsLoad(); i++) this.load(view)
  }

  /**
   * Returns the next blocking lock. It may return undefined if there is none up to and including the stored key
   * `until`. Without that bound, each page of a scan would read all locks of a large transaction that it ignores.
   */
  peek({ view }: MvccReader, until: Uint8Array | undefined): Locked | undefined {
    while (this.needsLoad() && (until === undefined || !this.hasPassed(until))) this.load(view)
    return this.loaded[this.at]
  }
  next(): void {
    this.at++
  }
  /** True if no blocking lock remains. */
  get isOver(): boolean {
    return this.isExhausted && this.at === this.loaded.length
  }
  /**
   * Returns true if the locks loaded so far show that no blocking lock remains up to and including the key of `row`, a
   * row of the `write` column family.
   */
  isClearUpTo(row: RowCursor): boolean {
    const { end, reverse, start } = this
    if (this.at < this.loaded.length) {
      const order = row.compareKey(this.loaded[this.at]!.key.stored, versionBytes)
      return reverse ? order > 0 : order < 0
    }
    if (this.isExhausted) return true
    return reverse ? end.length > 0 && row.compareKey(end, versionBytes) >= 0 : row.compareKey(start, versionBytes) < 0
  }
  /** The remaining blocking locks that are already loaded. */
  get ahead(): ReadonlyArray<Locked> {
    return this.loaded.slice(this.at)
  }

  private needsLoad(): boolean {
    return this.at === this.loaded.length && !this.isExhausted
  }

  private hasPassed(stored: Uint8Array): boolean {
    if (this.reverse) return this.end.length > 0 && compareBytes(this.end, stored) <= 0
    return compareBytes(this.start, stored) > 0
  }

  private load(view: ReadView): void {
    const { end, reverse, start } = this
    this.loaded = []
    this.at = 0
    let seen = 0
    view.scan("lock", { start, end, limit: locksAtOnce, reverse }, (stored, bytes) => {
      seen++
      if (reverse) this.end = stored
      else this.start = nextKey(stored)
      const key = keyOf(stored)
      const lock = decodeStoredLock(bytes)
      if (lock.type !== "shared" && blocksRead(this.read, key, lock)) this.loaded.push({ key, lock })
    })
    this.isExhausted = seen < locksAtOnce
  }
}
