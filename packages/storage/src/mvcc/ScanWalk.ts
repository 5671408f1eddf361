/**
 * A scan at a timestamp. It reads the write family in order, and beside it the locks of the range:
 *
 *   write family   a@30 a@20   b@25   d@10        versions of a key stand together
 *   locks          .           b      c           c has a lock, but no version yet
 *   result at 27   a@20        (lock) (lock) d@10
 *
 * A locked key gives a pair with an error in its place, as in TiKV, and the scan continues behind it. A count ends there.
 *
 * Engines read many rows with one call, which is wasted on keys with many versions. The walk seeks past such a key. While it meets
 * more of them, it reads two rows for each key, and counts the versions of one ever less often. It jumps over ranges of deleted keys
 * (DeletedSpans.ts).
 */
import { type ReadView, versionBytes } from "@reefkv/engine"
import { appendTimestamp, compareBytes, EMPTY, type KeyRange, kvrpcpb, nextKey } from "@reefkv/wire"
import type { Refused, Walk } from "../region/Walk.ts"
import { DeletedRun } from "./DeletedRun.ts"
import { afterVersions, type ScanSpans, type Span } from "./DeletedSpans.ts"
import { countRowsMax, type KeyCount, rowsPerLock } from "./KeyCount.ts"
import { orKeyError } from "./KeyFailure.ts"
import { keyOf, LockCursor, type Locked } from "./LockCursor.ts"
import type { MvccKey } from "./MvccKey.ts"
import { MvccReader } from "./MvccReader.ts"
import type { ReplyPairs } from "./ReplyPairs.ts"
import { checkCommitted, checkNotNewer, latestTs, type MvccRead } from "./read.ts"
import { areOfOneKey, type Change, changeIn, isNewerThan, storedIn } from "./versionRows.ts"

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
  /** Keys are counted here, up to its own limit. The pairs are only the errors. */
  readonly count?: KeyCount | undefined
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
  private readonly read: MvccRead
  private readonly options: ScanOptions
  private readonly reply: ReplyPairs
  /** `latestTs` as a versioned key ends with it. */
  private readonly latest: Uint8Array
  private rowsRead = 0
  /** What is left of the range, for versions. */
  private start: Uint8Array
  private end: Uint8Array
  /** A row of the key whose versions are being read, and the newest of them that the read may see. */
  private current: Uint8Array | undefined
  private visible: Change | undefined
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

  constructor(read: MvccRead, range: KeyRange, options: ScanOptions, reply: ReplyPairs, spans: ScanSpans) {
    this.read = read
    this.options = options
    this.reply = reply
    this.latest = appendTimestamp(EMPTY, latestTs(read))
    this.start = range.start
    this.end = range.end
    this.over = options.limit === 0 && options.count === undefined
    this.locks = new LockCursor(range, read, options.reverse)
    this.spans = options.reverse ? [...spans.known] : spans.known.toReversed()
    this.run = new DeletedRun(spans, options.reverse)
  }

  get refusal(): Refused | undefined {
    return this.reply.refusal
  }

  step(view: ReadView, entries: number): number {
    const seen = this.advance(view, entries)
    if (!this.reply.readValues(view)) this.over = true
    return seen
  }

  private advance(view: ReadView, entries: number): number {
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
      if (this.current === undefined || !areOfOneKey(this.current, versioned)) {
        if (!this.finishKey(reader)) return false
        this.current = versioned
        read.keys++
      } else if (isFirst) read.keys++
      this.rowsRead++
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
    if (isNewerThan(versioned, this.latest)) this.hasNewer = true
    else this.visible = changeIn(versioned, bytes) ?? this.visible
  }

  /** Finishes the current key without reading its other versions one by one. */
  private passKey(reader: MvccReader): void {
    const current = storedIn(this.current!)
    const { reverse } = this.options
    if (reverse || this.visible === undefined) {
      const key = keyOf(current)
      const ts = latestTs(this.read)
      const newest = reader.newestChange(key, this.hasNewer ? ts : undefined)
      const isTooNew = newest !== undefined && newest.commitTs > ts
      this.hasNewer ||= isTooNew
      const change = isTooNew ? reader.newestChange(key, ts) : newest
      this.visible = change && { ...change, isPut: change.write.type === "put" }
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
    const { count, isShown } = this.options
    const isPlainCount = count !== undefined && isShown === undefined && !this.read.onlyNewest
    // The common case of a count, which needs no form of the key.
    if (isPlainCount && visible?.isPut === true && this.locks.isOver && this.rowsRead < countRowsMax) {
      this.run.end()
      return this.goesOnIf(count.add(current, current.length - versionBytes))
    }
    const stored = storedIn(current)
    if (!this.addKey(reader, stored, visible, hasNewer)) return false
    if (count === undefined || this.rowsRead < countRowsMax) return true
    // The reply must not name a key that is hidden from the client.
    if (isShown?.(keyOf(stored).user) === false) return true
    this.run.end()
    count.cut(stored)
    return this.goesOnIf(false)
  }

  private addKey(reader: MvccReader, stored: Uint8Array, visible: Change | undefined, hasNewer: boolean): boolean {
    const deletedTs = visible === undefined ? 0n : visible.isPut ? undefined : visible.commitTs
    const isDeleted = deletedTs !== undefined && deletedTs <= this.read.ts
    if (isDeleted && !hasNewer) this.run.onDeleted(stored, deletedTs)
    else this.run.end()
    if (!this.addLocked(reader, stored)) return false
    const locked = this.locks.peek(reader, stored)
    if (locked !== undefined && compareBytes(locked.key.stored, stored) === 0) {
      this.locks.next()
      return this.addLock(reader, locked)
    }
    return visible === undefined || isDeleted || this.addVersion(reader, keyOf(stored), visible)
  }

  private addVersion(reader: MvccReader, key: MvccKey, change: Change): boolean {
    const { count, isShown, keyOnly } = this.options
    if (isShown?.(key.user) === false) return true
    return this.orAddError(() => {
      if (this.read.onlyNewest) checkNotNewer(this.read, key, change)
      if (!change.isPut) return true
      if (keyOnly || count !== undefined) return this.add(key, EMPTY)
      return this.hasRoom(this.reply.addPut(reader.view, key, change.write, 0n))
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
    const { count, isShown, keyOnly } = this.options
    if (isShown?.(key.user) === false) return true
    const goesOn = this.orAddError(() => {
      checkCommitted(key, lock, this.read)
      return lock.type !== "put" || this.add(key, keyOnly || count !== undefined ? EMPTY : reader.valueOf(key, lock))
    })
    this.rowsRead += rowsPerLock
    if (!goesOn || count === undefined || this.rowsRead < countRowsMax) return goesOn
    count.cut(key.stored)
    return this.goesOnIf(false)
  }

  private orAddError(add: () => boolean): boolean {
    return orKeyError(add, (error) => {
      const { count, isShown } = this.options
      const addError = (one: kvrpcpb.KeyError) => this.reply.add(kvrpcpb.KvPair.create({ error: one }))
      if (count === undefined) return this.hasRoom(addError(error))
      addError(error)
      // The client can clear the next locks at the same time.
      for (const { key, lock } of this.locks.ahead) {
        if (isShown?.(key.user) !== false) orKeyError<unknown>(() => checkCommitted(key, lock, this.read), addError)
      }
      count.cut()
      return this.goesOnIf(false)
    })
  }

  private add({ stored, user }: MvccKey, value: Uint8Array): boolean {
    const { count } = this.options
    if (count !== undefined) return this.goesOnIf(count.add(stored, stored.length))
    return this.hasRoom(this.reply.add({ error: undefined, key: user, value, commitTs: 0n }))
  }

  /** After a pair. `fits`: the reply is not too large. */
  private hasRoom(fits: boolean): boolean {
    return this.goesOnIf(fits && this.reply.pairs.length < this.options.limit)
  }

  private goesOnIf(condition: boolean): boolean {
    this.over = !condition
    return condition
  }
}
