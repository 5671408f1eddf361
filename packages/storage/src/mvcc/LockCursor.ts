/** The locks of a range that block a read, in the order of a scan. */
import type { ReadView } from "@reefkv/engine"
import { decodeMemcomparable, type KeyRange, nextKey } from "@reefkv/wire"
import type { LockRecord } from "./LockRecord.ts"
import type { MvccKey } from "./MvccKey.ts"
import type { MvccReader } from "./MvccReader.ts"
import { blocksRead, type MvccRead } from "./read.ts"
import { decodeStoredLock } from "./SharedLocks.ts"

/** Locks that are read at once. */
const locksAtOnce = 64

export interface Locked {
  readonly key: MvccKey
  readonly lock: LockRecord
}

export const keyOf = (stored: Uint8Array): MvccKey => ({ user: decodeMemcomparable(stored), stored })

export class LockCursor {
  private readonly read: MvccRead
  private readonly reverse: boolean
  private start: Uint8Array
  private end: Uint8Array
  private isExhausted: boolean
  private loaded: Array<Locked> = []
  private at = 0

  constructor({ end, start }: KeyRange, read: MvccRead, reverse: boolean) {
    this.start = start
    this.end = end
    this.read = read
    this.reverse = reverse
    this.isExhausted = !read.checksLocks
  }

  peek({ view }: MvccReader): Locked | undefined {
    while (this.at === this.loaded.length && !this.isExhausted) this.load(view)
    return this.loaded[this.at]
  }
  next(): void {
    this.at++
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
