/**
 * A scan at a timestamp. It reads the `write` column family in order, and merges in the locks of the range:
 *
 *   write family   a@30 a@20   b@25   d@10        versions of a key stand together
 *   locks          .           b      c           c has a lock, but no version yet
 *   result at 27   a@20        (lock) (lock) d@10
 *
 * For a locked key the scan returns a pair with an error, as TiKV does, and then continues. A count stops at a locked
 * key.
 *
 * The walk follows the engine's cursor and records rows as offsets, so a row allocates no object unless a lock or a
 * filter applies to its key.
 *
 * Engines read many rows with one call, which is wasted on a key with many versions. The walk seeks past such a key.
 * While it keeps meeting such keys, it reads only two rows of each, and probes at growing intervals whether keys still
 * have many versions. Where earlier scans have left summary blocks (summary/BlockSummary.ts), the walk scans no rows.
 * It looks up the keys that a block lists, or adds the block's count. Between the blocks, a count asks the engine if
 * that can count (`ReadView.countLive`), and leaves blocks for the next count, which then only corrects them.
 */
import { type ReadView, RowCursor, scanWithCursor, versionBytes } from "@reefkv/engine"
import { appendTimestamp, compareBytes, EMPTY, type KeyRange, kvrpcpb, nextKey, timestampOf } from "@reefkv/wire"
import type { Refused, Walk } from "../region/Walk.ts"
import { countRowsMax, type KeyCount, rowsPerLock } from "./KeyCount.ts"
import { orKeyError } from "./KeyFailure.ts"
import { keyOf, LockCursor, type Locked } from "./LockCursor.ts"
import type { MvccKey } from "./MvccKey.ts"
import { MvccReader } from "./MvccReader.ts"
import type { ReplyPairs } from "./ReplyPairs.ts"
import { checkCommitted, checkNotNewer, latestTs, type MvccRead } from "./read.ts"
import { type Block, bytesOfName, countedBlock, rowsPerLookup } from "./summary/Block.ts"
import { BlockCursor } from "./summary/BlockCursor.ts"
import type { ScanBlocks } from "./summary/BlockSummary.ts"
import {
  afterVersions,
  areOfOneKey,
  type Change,
  changeAt,
  isChangeAt,
  isNewerThan,
  isPutAt,
  storedAt,
  visibleAt
} from "./versionRows.ts"
import { decodeWrite } from "./WriteRecord.ts"

/** If a key has more versions than this, seeking past them is faster than reading them. */
const versionsMax = 16
/**
 * The number of rows that are read for each key while the walk seeks. The second row shows whether the key has more
 * than one version.
 */
const seekRows = 2
/** The maximum number of seeks before the walk probes again how many versions a key has. */
const seeksMax = 32
/** The maximum number of keys from summary blocks that are looked up in one batch. */
const lookupsMax = 128
/** A count with a lower limit scans, because that reads fewer rows than the edges of its range have. */
const engineCountMin = 8

export interface ScanOptions {
  readonly reverse: boolean
  readonly keyOnly: boolean
  readonly limit: number
  /**
   * If this is above 1, only the first of every `sampleStep` live keys is returned or counted. All locked keys are
   * reported, and do not count toward the sample. Source: tikv `Scanner::scan` in `src/storage/txn/store.rs`.
   */
  readonly sampleStep?: number
  /** Returns true if the client may see the key. If it is undefined, all keys are shown. */
  readonly isShown?: ((key: Uint8Array) => boolean) | undefined
  /**
   * If this is set, keys are counted here up to its own limit, instead of being returned. The reply's pairs then hold
   * only errors.
   */
  readonly count?: KeyCount | undefined
  readonly onSummarized?: ((scan: SummarizedScan) => void) | undefined
}

/** A finished scan that has used summary blocks. The view is valid only during the callback that receives it. */
export interface SummarizedScan {
  readonly view: ReadView
  readonly read: MvccRead
  readonly range: KeyRange
  readonly options: ScanOptions
  readonly pairs: ReadonlyArray<kvrpcpb.KvPair>
}

interface RowsRead {
  seen: number
  /** The number of distinct keys among the rows that were read. */
  keys: number
  /** True if the read stopped within a key that has many versions. */
  isCut: boolean
  /** True if the read stopped because the reply has enough bytes for one slice. */
  isPaused: boolean
}
const nothingRead: Readonly<RowsRead> = { seen: 0, keys: 0, isCut: false, isPaused: false }

export class ScanWalk implements Walk {
  over: boolean
  private readonly read: MvccRead
  private readonly options: ScanOptions
  private readonly reply: ReplyPairs
  /** The timestamp `latestTs`, encoded like the suffix of a versioned key, for comparing with rows. */
  private readonly latest = new RowCursor()
  private rowsRead = 0
  private readonly range: KeyRange
  /** The count, if it needs nothing but the number of live keys (see `isPlain`). */
  private readonly plainCount: KeyCount | undefined
  /** True if the scan has no key filter and no sampling, and does not treat a newer version as an error. */
  private readonly isPlain: boolean
  private readonly sampleStep: number
  /** The number of live keys that were found, including keys outside the sample. */
  private liveKeys = 0
  /** The last row that was read of the current key. It is valid only if `hasCurrent` is true. */
  private readonly current = new RowCursor()
  private hasCurrent = false
  /** The newest version of the current key that the read may see. It is either undefined or the cursor `found`. */
  private visible: RowCursor | undefined
  private readonly found = new RowCursor()
  /** True if the current key has a version that is too new for the read. */
  private hasNewer = false
  private versions = 0
  /** The maximum number of rows for the next read from the engine. */
  private rows: number
  /**
   * The number of consecutive keys that were skipped with a seek. When it reaches `countAt`, the walk probes the number
   * of versions again.
   */
  private seeks = 0
  private countAt = 0
  /** False once the engine has declined to count, or has counted more than a reverse count can use. */
  private asksEngine = true
  private readonly blocks: BlockCursor
  private readonly locks: LockCursor

  constructor(read: MvccRead, range: KeyRange, options: ScanOptions, reply: ReplyPairs, blocks: ScanBlocks) {
    this.read = read
    this.options = options
    this.reply = reply
    this.latest.setKey(appendTimestamp(EMPTY, latestTs(read)))
    this.range = range
    // Read a few more rows than the limit. A key is only known to be complete when the next row is seen, and a read of
    // just `seekRows` rows would be mistaken for seeking.
    this.rows = (options.count?.limit ?? options.limit) + seekRows
    this.over = options.limit === 0 && options.count === undefined
    this.locks = new LockCursor(range, read, options.reverse)
    this.sampleStep = Math.max(options.sampleStep ?? 1, 1)
    this.isPlain = options.isShown === undefined && !read.onlyNewest && this.sampleStep === 1
    const count = this.isPlain ? options.count : undefined
    this.plainCount = count
    const countBlock = count && ((block: Block, view: ReadView) => this.countBlock(count, block, view))
    this.blocks = new BlockCursor(blocks, range, read, options.reverse, countBlock)
    if (this.over) blocks.close()
  }

  get refusal(): Refused | undefined {
    return this.reply.refusal
  }

  step(view: ReadView, entries: number): number {
    let seen = 0
    // Do as many reads in this step as allowed, because each step copies its pairs, and a page that takes several steps
    // is copied a second time.
    do {
      seen += Math.max(this.advance(view, entries - seen), 1)
      if (!this.reply.readValues(view)) this.over = true
    } while (!this.over && seen < entries && !this.reply.budget.isSliceFull)
    if (!this.reply.endStep(view)) this.over = true
    // Copy the record, because the engine may overwrite its buffer before the next step.
    this.visible?.setValue(new Uint8Array(this.visible.value()))
    const { blocks, options, over, range, read, reply } = this
    blocks.endStep(over)
    if (over && blocks.hasUsedBlocks && reply.refusal === undefined && options.onSummarized !== undefined) {
      const limit = reply.fill.isFull ? reply.count : options.limit
      options.onSummarized({ view, read, range, options: { ...options, limit }, pairs: reply.pairs })
    }
    return reply.budget.endSlice() ? entries : seen
  }

  private advance(view: ReadView, entries: number): number {
    const { blocks, options } = this
    const reader = new MvccReader(view)
    // Load the locks in the first step. It reads the engine's latest state, whose locks are in memory.
    this.locks.preload(reader)
    const left = options.count?.left ?? options.limit - this.reply.count
    const wanted = Math.min(left * this.sampleStep, entries, lookupsMax)
    // A count takes one listed key at a time, because it cannot add a whole block while earlier keys still await their
    // lookup.
    let seen = blocks.advance(view, this.plainCount === undefined ? wanted : 1, entries)
    if (blocks.keys.length > 0) seen += this.lookUp(reader, blocks.keys.splice(0, wanted).map(bytesOfName))
    else if (blocks.stretch !== undefined)
      seen += this.countStretch(view, blocks.stretch, entries) ?? this.readStretch(reader, blocks.stretch, entries)
    if (!this.over && blocks.isOver && this.addLocked(reader, undefined)) this.over = true
    return Math.min(seen, entries)
  }

  private countBlock(count: KeyCount, block: Block, view: ReadView): boolean {
    if (block.count >= count.left) return false
    const last = block.keys.at(this.options.reverse ? 0 : -1)!
    if (!this.locks.isOver) {
      const stored = bytesOfName(last)
      const locked = this.locks.peek(new MvccReader(view), stored)
      const direction = this.options.reverse ? -1 : 1
      if (locked !== undefined && direction * compareBytes(locked.key.stored, stored) <= 0) return false
    }
    count.addMany(block.count, last)
    return true
  }

  /**
   * Lets the engine count the first part of a stretch, up to the next lock. Returns its work in rows, or undefined if
   * the next rows must be scanned.
   */
  private countStretch(view: ReadView, stretch: KeyRange, entries: number): number | undefined {
    const { blocks, plainCount: count } = this
    if (count === undefined || count.left < engineCountMin || view.countLive === undefined) return undefined
    if (!this.asksEngine || this.hasCurrent || this.rowsRead >= countRowsMax) return undefined
    const { reverse } = this.options
    const locked = this.locks.ahead[0]?.key.stored
    let { end, start } = stretch
    if (locked !== undefined && !reverse && (end.length === 0 || compareBytes(locked, end) < 0)) end = locked
    if (locked !== undefined && reverse && compareBytes(locked, start) >= 0) start = afterVersions(locked)
    if (end.length > 0 && compareBytes(start, end) >= 0) return undefined
    const rowsMax = Math.max(blocks.limits.rowsMax, reverse ? entries : 0)
    const counted = view.countLive({ start, end, ts: this.latest.key(), countMax: count.left - 1, rowsMax })
    // The engine counts forwards, so a reverse count can use only a complete result.
    if (counted === undefined || (reverse && counted.rest !== undefined)) {
      this.asksEngine = false
      return undefined
    }
    const part = { start, end: counted.rest ?? end }
    const block = countedBlock(view, part, counted, this.read.ts)
    if (block.count > 0 && !this.countBlock(count, block, view)) return undefined
    this.rowsRead += counted.rows
    blocks.onCounted(part, counted.hasNewer ? undefined : block)
    return counted.rows
  }

  private lookUp(reader: MvccReader, keys: ReadonlyArray<Uint8Array>): number {
    const found = visibleAt(reader.view, keys, latestTs(this.read))
    for (let at = 0; at < keys.length; at++) {
      this.rowsRead += rowsPerLookup
      if (!this.addKeyOrCut(reader, keys[at]!, this.cursorAt(found[at]!.change))) break
    }
    return keys.length
  }

  private readStretch(reader: MvccReader, { end, start }: KeyRange, entries: number): number {
    const { reverse } = this.options
    const isEmpty = end.length > 0 && compareBytes(start, end) >= 0
    const limit = Math.min(entries, this.rows)
    const { isCut, isPaused, keys, seen } = isEmpty ? nothingRead : this.readRows(reader, { start, end }, limit)
    if (this.over) return seen
    if (!isCut && !isPaused && seen < limit) {
      if (this.finishKey(reader)) this.blocks.endStretch()
      return seen
    }
    const isSeeking = isCut || (keys === 1 && limit <= seekRows && this.rows === seekRows)
    this.seeks = isSeeking ? this.seeks + 1 : 0
    if (isCut) this.countAt = this.seeks + Math.min(this.seeks - 1, seeksMax)
    if (!isSeeking) this.rows *= 4
    else this.rows = this.seeks >= this.countAt ? versionsMax + 1 : seekRows
    if (isSeeking || (!reverse && this.visible !== undefined)) {
      const stored = storedAt(this.current)
      this.blocks.stretch = reverse ? { start, end: stored } : { start: afterVersions(stored), end }
      if (isSeeking) this.versions += rowsPerLookup
      this.passKey(reader, stored)
    } else {
      const last = this.current.key()
      this.blocks.stretch = reverse ? { start, end: last } : { start: nextKey(last), end }
    }
    return seen
  }

  private readRows(reader: MvccReader, { end, start }: KeyRange, limit: number): RowsRead {
    const read: RowsRead = { ...nothingRead }
    const { count, keyOnly, reverse } = this.options
    // A conflict reports the start timestamp in the record.
    const mayCutPuts = (keyOnly || count !== undefined) && !this.read.onlyNewest
    scanWithCursor(reader.view, "write", { start, end, limit, reverse, mayCutPuts }, (row) => {
      const isFirst = read.seen++ === 0
      if (!this.hasCurrent || !areOfOneKey(this.current, row)) {
        if (!this.finishKey(reader)) return false
        read.keys++
      } else if (isFirst) read.keys++
      this.current.takeKey(row)
      this.hasCurrent = true
      this.rowsRead++
      read.isCut = ++this.versions > versionsMax
      this.look(row)
      read.isPaused = this.reply.budget.isSliceFull
      return !read.isCut && !read.isPaused
    })
    return read
  }

  /** Examines one version of the current key. Versions come newest first, or oldest first in a reverse scan. */
  private look(row: RowCursor): void {
    if (this.visible !== undefined && !this.options.reverse) return
    if (isNewerThan(row, this.latest)) this.hasNewer = true
    else if (isChangeAt(row)) {
      this.visible = this.found
      this.found.takeKey(row)
      this.found.takeValue(row)
    }
  }

  /** Moves `found` to a version that a lookup has returned. */
  private cursorAt(change: Change | undefined): RowCursor | undefined {
    if (change === undefined) return undefined
    this.found.setKey(change.versioned)
    this.found.setValue(change.record)
    return this.found
  }

  /** Finishes the current key without reading its other versions one by one. */
  private passKey(reader: MvccReader, stored: Uint8Array): void {
    if (this.options.reverse || this.visible === undefined) {
      const ts = latestTs(this.read)
      if (this.hasNewer) this.visible = this.cursorAt(changeAt(reader.view, stored, ts))
      else {
        const { change, hasNewer } = visibleAt(reader.view, [stored], ts)[0]!
        this.visible = this.cursorAt(change)
        this.hasNewer = hasNewer
      }
    }
    this.finishKey(reader)
  }

  /**
   * Adds the pair of the current key, after the pairs of any locked keys before it. Returns false if the scan is over.
   */
  private finishKey(reader: MvccReader): boolean {
    const { current, hasNewer, visible } = this
    if (!this.hasCurrent) return true
    this.blocks.onKey(current, this.versions, visible, hasNewer)
    this.hasCurrent = false
    this.visible = undefined
    this.hasNewer = false
    this.versions = 0
    // Take a fast path in the common case, in which the key need not be copied into an array.
    const mayCut = this.plainCount !== undefined && this.rowsRead >= countRowsMax
    if (this.isPlain && !mayCut && this.locks.isClearUpTo(current))
      return visible === undefined || !isPutAt(visible) || this.addPut(reader.view, visible)
    return this.addKeyOrCut(reader, storedAt(current), visible)
  }

  private addKeyOrCut(reader: MvccReader, stored: Uint8Array, visible: RowCursor | undefined): boolean {
    const { count, isShown } = this.options
    if (!this.addKey(reader, stored, visible)) return false
    if (count === undefined || this.rowsRead < countRowsMax) return true
    // Do not stop at a key that is hidden from the client, because the reply would reveal that key.
    if (isShown?.(keyOf(stored).user) === false) return true
    count.cut(stored)
    return this.goesOnIf(false)
  }

  private addKey(reader: MvccReader, stored: Uint8Array, visible: RowCursor | undefined): boolean {
    if (!this.addLocked(reader, stored)) return false
    const locked = this.locks.peek(reader, stored)
    if (locked !== undefined && compareBytes(locked.key.stored, stored) === 0) {
      this.locks.next()
      return this.addLock(reader, locked)
    }
    const isAbsent = visible === undefined || (!isPutAt(visible) && timestampOf(visible.key()) <= this.read.ts)
    return isAbsent || this.addVersion(reader, keyOf(stored), visible)
  }

  private addVersion(reader: MvccReader, key: MvccKey, change: RowCursor): boolean {
    if (this.options.isShown?.(key.user) === false) return true
    return this.orAddError(() => {
      if (this.read.onlyNewest)
        checkNotNewer(this.read, key, { commitTs: timestampOf(change.key()), write: decodeWrite(change.value()) })
      return !isPutAt(change) || this.skipsLiveKey() || this.addPut(reader.view, change)
    })
  }

  /** Returns true if the next live key is outside the sample. Call this exactly once for each live key. */
  private skipsLiveKey(): boolean {
    return this.liveKeys++ % this.sampleStep !== 0
  }

  private addPut(view: ReadView, put: RowCursor): boolean {
    const { count, keyOnly } = this.options
    if (count !== undefined) return this.goesOnIf(count.add(put.keys, put.keyStart, put.keyEnd - versionBytes))
    return this.hasRoom(keyOnly ? this.reply.addKey(put) : this.reply.addPut(view, put))
  }

  /**
   * Adds the locked keys before `until`, or all remaining locked keys if it is undefined. Returns false if the scan is
   * over.
   */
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
      if (lock.type !== "put" || this.skipsLiveKey()) return true
      return this.add(key, keyOnly || count !== undefined ? EMPTY : reader.valueOf(key, lock))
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
      // Report the other loaded locks too, so that the client can resolve them together.
      for (const { key, lock } of this.locks.ahead) {
        if (isShown?.(key.user) !== false) orKeyError<unknown>(() => checkCommitted(key, lock, this.read), addError)
      }
      count.cut()
      return this.goesOnIf(false)
    })
  }

  private add({ stored, user }: MvccKey, value: Uint8Array): boolean {
    const { count } = this.options
    if (count !== undefined) return this.goesOnIf(count.add(stored, 0, stored.length))
    return this.hasRoom(this.reply.add({ error: undefined, key: user, value, commitTs: 0n }))
  }

  /**
   * Returns true if the scan continues after a pair was added. `fits` is false if the reply is too large or its page is
   * full.
   */
  private hasRoom(fits: boolean): boolean {
    return this.goesOnIf(fits && this.reply.count < this.options.limit)
  }

  private goesOnIf(condition: boolean): boolean {
    this.over = !condition
    return condition
  }
}
