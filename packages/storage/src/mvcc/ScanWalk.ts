/**
 * A scan at a timestamp. It reads the write family in order, and beside it the locks of the range:
 *
 *   write family   a@30 a@20   b@25   d@10        versions of a key stand together
 *   locks          .           b      c           c has a lock, but no version yet
 *   result at 27   a@20        (lock) (lock) d@10
 *
 * A locked key gives a pair with an error in its place, as in TiKV, and the scan continues behind it.
 */
import type { ReadView } from "@reefkv/engine"
import {
  appendTimestamp,
  compareBytes,
  decodeMemcomparable,
  EMPTY,
  equalBytes,
  type KeyRange,
  keyOfVersioned,
  kvrpcpb,
  nextKey,
  pairBytes,
  timestampOf
} from "@reefkv/wire"
import type { ReplyBudget } from "../region/ReplyBudget.ts"
import type { Refused, Walk } from "../region/Walk.ts"
import { orKeyError } from "./KeyFailure.ts"
import type { LockRecord } from "./LockRecord.ts"
import type { MvccKey } from "./MvccKey.ts"
import { MvccReader, type Version } from "./MvccReader.ts"
import { blocksRead, checkNotNewer, type FoundValue, latestTs, type MvccRead, readLocked } from "./read.ts"
import { decodeStoredLock } from "./SharedLocks.ts"
import { decodeWrite, isChange } from "./WriteRecord.ts"

/** Locks that are read at once. */
const locksAtOnce = 64
/** A key with more versions than this is looked up, and its other versions are skipped. */
const versionsMax = 16

export interface ScanOptions {
  readonly reverse: boolean
  readonly keyOnly: boolean
  readonly limit: number
}

interface Locked {
  readonly key: MvccKey
  readonly lock: LockRecord
}

export class ScanWalk implements Walk {
  over: boolean
  refusal: Refused | undefined
  private readonly read: MvccRead
  private readonly options: ScanOptions
  private readonly budget: ReplyBudget
  private readonly pairs: Array<kvrpcpb.KvPair>
  /** What is left of the range, for versions. */
  private start: Uint8Array
  private end: Uint8Array
  /** The key of which versions are being read, in stored form, and the newest of them that the read may see. */
  private current: Uint8Array | undefined
  private visible: Version | undefined
  private versions = 0
  private readonly locks: LockCursor

  constructor(
    read: MvccRead,
    range: KeyRange,
    options: ScanOptions,
    budget: ReplyBudget,
    pairs: Array<kvrpcpb.KvPair>
  ) {
    this.read = read
    this.options = options
    this.budget = budget
    this.pairs = pairs
    this.start = range.start
    this.end = range.end
    this.over = options.limit === 0
    this.locks = new LockCursor(range, read, options.reverse)
  }

  step(view: ReadView, entries: number): number {
    const { reverse } = this.options
    const reader = new MvccReader(view)
    let seen = 0
    let last: Uint8Array | undefined
    let isCut = false
    view.scan("write", { start: this.start, end: this.end, limit: entries, reverse }, (versioned, bytes) => {
      seen++
      const stored = keyOfVersioned(versioned)
      if (this.current === undefined || !equalBytes(stored, this.current)) {
        if (!this.finishKey(reader)) return false
        this.current = stored
      }
      last = versioned
      isCut = ++this.versions > versionsMax
      if (!isCut) this.look(timestampOf(versioned), bytes)
      return !isCut
    })
    if (this.over) return seen
    if (isCut && this.current !== undefined) {
      const key = keyOf(this.current)
      this.visible = reader.newestChange(key, latestTs(this.read))
      if (reverse) this.end = this.current
      else this.start = nextKey(appendTimestamp(this.current, 0n))
    } else if (last !== undefined) {
      if (reverse) this.end = last
      else this.start = nextKey(last)
    }
    if (!isCut && seen < entries && this.finishKey(reader) && this.addLocked(reader, undefined)) this.over = true
    return seen
  }

  /** Versions of a key come newest first, in a reverse scan oldest first. */
  private look(commitTs: bigint, bytes: Uint8Array): void {
    if (commitTs > latestTs(this.read) || (this.visible !== undefined && !this.options.reverse)) return
    const write = decodeWrite(bytes)
    if (isChange(write)) this.visible = { commitTs, write }
  }

  /** Adds the pair of the current key and those of locked keys before it. False: the scan is over. */
  private finishKey(reader: MvccReader): boolean {
    const { current, visible } = this
    if (current === undefined) return true
    this.current = undefined
    this.visible = undefined
    this.versions = 0
    if (!this.addLocked(reader, current)) return false
    const locked = this.locks.peek(reader)
    if (locked !== undefined && equalBytes(locked.key.stored, current)) {
      this.locks.next()
      return this.addLock(reader, locked)
    }
    return visible === undefined || this.addVersion(reader, keyOf(current), visible)
  }

  private addVersion(reader: MvccReader, key: MvccKey, { commitTs, write }: Version): boolean {
    return this.orPushError(() => {
      checkNotNewer(this.read, key, { commitTs, write })
      if (write.type !== "put") return true
      return this.add(key, { value: this.options.keyOnly ? EMPTY : reader.valueOf(key, write), commitTs })
    })
  }

  /** Adds the locked keys before `until`, or all that are left. */
  private addLocked(reader: MvccReader, until: Uint8Array | undefined): boolean {
    for (;;) {
      const locked = this.locks.peek(reader)
      if (locked === undefined) return true
      if (until !== undefined) {
        const order = compareBytes(locked.key.stored, until)
        if (order === 0 || order > 0 !== this.options.reverse) return true
      }
      this.locks.next()
      if (!this.addLock(reader, locked)) return false
    }
  }

  private addLock(reader: MvccReader, { key, lock }: Locked): boolean {
    return this.orPushError(() => {
      const found = readLocked(reader, key, lock, this.read)
      return found === undefined || this.add(key, found)
    })
  }

  private orPushError(add: () => boolean): boolean {
    return orKeyError(add, (error) => this.push(kvrpcpb.KvPair.create({ error })))
  }

  private add(key: MvccKey, { value }: FoundValue): boolean {
    return this.push({ error: undefined, key: key.user, value: this.options.keyOnly ? EMPTY : value, commitTs: 0n })
  }

  private push(pair: kvrpcpb.KvPair): boolean {
    if (!this.budget.takeBytes(pairBytes(pair))) {
      this.refusal = this.budget.refusal
      this.over = true
      return false
    }
    this.pairs.push(pair)
    this.over = this.pairs.length >= this.options.limit
    return !this.over
  }
}

const keyOf = (stored: Uint8Array): MvccKey => ({ user: decodeMemcomparable(stored), stored })

/** The locks of a range that block a read, in the order of the scan. */
class LockCursor {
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
