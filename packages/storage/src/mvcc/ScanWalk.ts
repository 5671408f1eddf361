/**
 * A scan at a timestamp. It reads the write family in order, and beside it the locks of the range:
 *
 *   write family   a@30 a@20   b@25   d@10        versions of a key stand together
 *   locks          .           b      c           c has a lock, but no version yet
 *   result at 27   a@20        (lock) (lock) d@10
 *
 * A locked key gives a pair with an error in its place, as in TiKV, and the scan continues behind it.
 *
 * Engines read many rows with one call, which is wasted on keys with many versions. The walk seeks past such a key. While it meets
 * more of them, it reads two rows for each key, and counts the versions of one ever less often. It jumps over ranges of deleted keys
 * (DeletedSpans.ts).
 */
import type { ReadView } from "@reefkv/engine"
import {
  compareBytes,
  EMPTY,
  type KeyRange,
  keyOfVersioned,
  kvrpcpb,
  nextKey,
  pairBytes,
  timestampOf
} from "@reefkv/wire"
import type { ReplyBudget } from "../region/ReplyBudget.ts"
import type { Refused, Walk } from "../region/Walk.ts"
import { DeletedRun } from "./DeletedRun.ts"
import { afterVersions, type ScanSpans, type Span } from "./DeletedSpans.ts"
import { orKeyError } from "./KeyFailure.ts"
import { keyOf, LockCursor, type Locked } from "./LockCursor.ts"
import { isVersionOf, type MvccKey } from "./MvccKey.ts"
import { MvccReader, type Version } from "./MvccReader.ts"
import { checkNotNewer, type FoundValue, latestTs, type MvccRead, readLocked } from "./read.ts"
import { decodeWrite, isChange } from "./WriteRecord.ts"

/** Reading more versions of a key takes longer than to seek past them. */
const versionsMax = 16
/** Rows for each key while the walk seeks. The second one shows whether a key has a single version. */
const seekRows = 2
/** After so many seeks at most, the walk counts the versions of a key again. */
const seeksMax = 32

export interface ScanOptions {
  readonly reverse: boolean
  readonly keyOnly: boolean
  readonly limit: number
  /** Undefined: all keys are. */
  readonly isShown?: ((key: Uint8Array) => boolean) | undefined
}

interface RowsRead {
  seen: number
  /** The keys that these rows belong to. */
  keys: number
  last: Uint8Array | undefined
  /** The read stopped in a key with many versions. */
  isCut: boolean
}
const nothingRead: Readonly<RowsRead> = { seen: 0, keys: 0, last: undefined, isCut: false }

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
  /** The key has a version that is too new for the read. */
  private hasNewer = false
  private versions = 0
  /** The most rows of the next read. */
  private rows = Number.POSITIVE_INFINITY
  /** The keys in a row that were passed by a seek, and their number at which the walk counts versions again. */
  private seeks = 0
  private countAt = 0
  /** The spans that lie ahead, the nearest one last. */
  private readonly spans: Array<Span>
  private readonly run: DeletedRun
  private readonly locks: LockCursor

  constructor(
    read: MvccRead,
    range: KeyRange,
    options: ScanOptions,
    budget: ReplyBudget,
    pairs: Array<kvrpcpb.KvPair>,
    spans: ScanSpans
  ) {
    this.read = read
    this.options = options
    this.budget = budget
    this.pairs = pairs
    this.start = range.start
    this.end = range.end
    this.over = options.limit === 0
    this.locks = new LockCursor(range, read, options.reverse)
    this.spans = options.reverse ? [...spans.known] : spans.known.toReversed()
    this.run = new DeletedRun(spans, options.reverse)
  }

  step(view: ReadView, entries: number): number {
    const { reverse } = this.options
    const reader = new MvccReader(view)
    // The first step has the latest state, whose locks are in memory.
    this.locks.preload(reader)
    const span = this.spans.at(-1)
    const start = reverse && span !== undefined ? span.end : this.start
    const end = !reverse && span !== undefined ? span.start : this.end
    const isEmpty = end.length > 0 && compareBytes(start, end) >= 0
    const limit = Math.min(entries, this.rows)
    const { isCut, keys, last, seen } = isEmpty ? nothingRead : this.readRows(reader, { start, end }, limit)
    if (this.over) return seen
    if (!isCut && seen < limit) {
      if (this.finishKey(reader) && (span === undefined || !this.jump(span))) this.finish(reader)
      return seen
    }
    const isSeeking = isCut || (keys === 1 && limit <= seekRows && this.rows === seekRows)
    this.seeks = isSeeking ? this.seeks + 1 : 0
    if (isCut) this.countAt = this.seeks + Math.min(this.seeks - 1, seeksMax)
    if (!isSeeking) this.rows *= 4
    else this.rows = this.seeks >= this.countAt ? versionsMax + 1 : seekRows
    if (isSeeking || (!reverse && this.visible !== undefined)) this.passKey(reader)
    else if (reverse) this.end = last!
    else this.start = nextKey(last!)
    return seen
  }

  private readRows(reader: MvccReader, { end, start }: KeyRange, limit: number): RowsRead {
    const read: RowsRead = { ...nothingRead }
    reader.view.scan("write", { start, end, limit, reverse: this.options.reverse }, (versioned, bytes) => {
      const isFirst = read.seen++ === 0
      if (this.current === undefined || !isVersionOf(this.current, versioned)) {
        if (!this.finishKey(reader)) return false
        this.current = keyOfVersioned(versioned)
        read.keys++
      } else if (isFirst) read.keys++
      read.last = versioned
      read.isCut = ++this.versions > versionsMax
      this.look(versioned, bytes)
      return !read.isCut
    })
    return read
  }

  /** Versions of a key come newest first, in a reverse scan oldest first. */
  private look(versioned: Uint8Array, bytes: Uint8Array): void {
    if (this.visible !== undefined && !this.options.reverse) return
    const commitTs = timestampOf(versioned)
    if (commitTs > latestTs(this.read)) {
      this.hasNewer = true
      return
    }
    const write = decodeWrite(bytes)
    if (isChange(write)) this.visible = { commitTs, write }
  }

  /** Finishes the current key without reading its other versions one by one. */
  private passKey(reader: MvccReader): void {
    const current = this.current!
    const { reverse } = this.options
    if (reverse || this.visible === undefined) {
      const key = keyOf(current)
      const ts = latestTs(this.read)
      const newest = reader.newestChange(key, this.hasNewer ? ts : undefined)
      const isTooNew = newest !== undefined && newest.commitTs > ts
      this.hasNewer ||= isTooNew
      this.visible = isTooNew ? reader.newestChange(key, ts) : newest
    }
    if (reverse) this.end = current
    else this.start = afterVersions(current)
    this.finishKey(reader)
  }

  /** False if the range ends in the span. */
  private jump({ end, start }: Span): boolean {
    this.spans.pop()
    if (this.options.reverse) {
      this.run.onSpan(end, start)
      this.end = start
      return compareBytes(this.start, start) < 0
    }
    this.run.onSpan(start, end)
    this.start = end
    return this.end.length === 0 || compareBytes(end, this.end) < 0
  }

  private finish(reader: MvccReader): void {
    this.run.end()
    if (this.addLocked(reader, undefined)) this.over = true
  }

  /** Adds the pair of the current key and those of locked keys before it. False: the scan is over. */
  private finishKey(reader: MvccReader): boolean {
    const { current, hasNewer, visible } = this
    if (current === undefined) return true
    this.current = undefined
    this.visible = undefined
    this.hasNewer = false
    this.versions = 0
    const isDeleted = visible === undefined || (visible.write.type === "delete" && visible.commitTs <= this.read.ts)
    if (isDeleted && !hasNewer) this.run.onDeleted(current, visible?.commitTs ?? 0n)
    else this.run.end()
    if (!this.addLocked(reader, current)) return false
    const locked = this.locks.peek(reader, current)
    if (locked !== undefined && compareBytes(locked.key.stored, current) === 0) {
      this.locks.next()
      return this.addLock(reader, locked)
    }
    return isDeleted || this.addVersion(reader, keyOf(current), visible)
  }

  private addVersion(reader: MvccReader, key: MvccKey, { commitTs, write }: Version): boolean {
    if (this.options.isShown?.(key.user) === false) return true
    return this.orPushError(() => {
      checkNotNewer(this.read, key, { commitTs, write })
      if (write.type !== "put") return true
      return this.add(key, { value: this.options.keyOnly ? EMPTY : reader.valueOf(key, write), commitTs })
    })
  }

  /** Adds the locked keys before `until`, or all that are left. */
  private addLocked(reader: MvccReader, until: Uint8Array | undefined): boolean {
    for (;;) {
      const locked = this.locks.peek(reader, until)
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
    if (this.options.isShown?.(key.user) === false) return true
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
