/**
 * Records what was read from one snapshot: single keys, including absent keys, and scanned ranges, including empty
 * ranges. RecordedReads.ts fills the set. A serializable transaction repeats these reads before it commits
 * (checkReads.ts).
 */
import { equalBytes, keyInRange, mapKey, nextKey, slabCopy } from "@reefkv/wire"
import { own } from "../../contract/Bytes.ts"
import { KvError, nothingWritten } from "../../contract/KvError.ts"
import type { KeyItem, Range } from "../../contract/keys.ts"
import type { Entry, Isolation } from "../../contract/options.ts"
import { endId, RangeSet } from "../buffer/RangeSet.ts"
import { SortedIds } from "../buffer/SortedIds.ts"
import type { BufferMark } from "../buffer/WriteBuffer.ts"

export interface ReadSetBounds {
  /** The maximum number of single keys and scan pages. */
  readonly readsMax: number
  /** The maximum total size of the recorded keys and range bounds. */
  readonly keyBytesMax: number
  /** The most bytes that are kept as copies of results. Further results are read again when they are needed. */
  readonly copiedBytesMax: number
}

export const readSetBounds: ReadSetBounds = {
  readsMax: 500_000,
  keyBytesMax: 64 * 2 ** 20,
  copiedBytesMax: 8 * 2 ** 20
}
/** A copy counts as this many bytes more than its length, for the objects that hold it. */
const copyOverheadBytes = 64
/**
 * The number of copies that are allocated from shared slabs. It is limited because each copy can keep a whole slab in
 * memory.
 */
const slabCopiesMax = 512

export interface KeyRead {
  readonly key: Uint8Array
  /** The length of the value; 0 for an absent key. */
  readonly bytes: number
  /** False if no copy of the value was kept. */
  readonly isCopied: boolean
  readonly value: Uint8Array | undefined
  /** Set if the reader depends only on the key's existence, not on its value. */
  readonly isPresence?: true
}

/** One page of a scan. */
export interface RangeRead {
  readonly range: Range
  /** The start of the whole scan. */
  readonly scanStart: Uint8Array
  readonly reverse: boolean
  readonly keysOnly: boolean
  /**
   * Identifies the keys that the transaction had written or locked at the time of the scan. The scan took their values
   * from the write buffer, not from the snapshot.
   */
  readonly buffered: BufferMark | undefined
  /** The snapshot's entries in the range, in scan order, or undefined if no copy was kept. */
  readonly entries: ReadonlyArray<Entry> | undefined
}

/** A page as a reader has returned it. */
export type PageRead = RangeRead & { readonly entries: ReadonlyArray<Entry> }

/** Expresses the read of a key as a page. A set can have several pages of one range, but only one read of each key. */
export const pageOfKey = (key: Uint8Array, value: Uint8Array | undefined): PageRead => ({
  range: { start: key, end: nextKey(key) },
  scanStart: own(key),
  reverse: false,
  keysOnly: false,
  buffered: undefined,
  entries: value === undefined ? [] : [[key, value]]
})

/** A part of a range whose keys a store has counted. */
export interface CountRead {
  readonly range: Range
  /** The start of the whole range. */
  readonly scanStart: Uint8Array
  readonly count: number
}

/**
 * A condition that a reader depends on: a range contains no key for which `isOfKind` is true. The range grows with the
 * timestamp.
 */
export interface Absence {
  readonly rangeAt: (ts: bigint) => Range
  readonly isOfKind: (key: Uint8Array) => boolean
  /** If the range contains more keys than this, of any kind, the condition counts as violated. */
  readonly keysMax: number
}

/**
 * Returns the entries that are inside the range. They are sorted, so only the entries at both ends need to be compared.
 */
const entriesIn = ({ end, start }: Range, entries: ReadonlyArray<Entry>): ReadonlyArray<Entry> => {
  const isInside = (entry: Entry): boolean => keyInRange(entry[0], start, end)
  const first = entries.findIndex(isInside)
  return first < 0 ? [] : entries.slice(first, entries.findLastIndex(isInside) + 1)
}

const copiedBytesOf = (entries: ReadonlyArray<Entry>): number =>
  entries.reduce((sum, entry) => sum + entry[0].length + entry[1].length + copyOverheadBytes, 0)

const pageId = ({ keysOnly, range, reverse }: RangeRead): string =>
  `${keysOnly} ${reverse} ${range.start.length} ${mapKey(range.start)}${endId(range)}`

const isSamePage = (a: ReadonlyArray<Entry>, b: ReadonlyArray<Entry>): boolean =>
  a.length === b.length && a.every(([key, value], i) => equalBytes(key, b[i]![0]) && equalBytes(value, b[i]![1]))

export class ReadSet {
  /** The reads of single keys, indexed by `mapKey`. */
  readonly keys = new Map<string, KeyRead>()
  readonly ranges: Array<RangeRead> = []
  /** The counted ranges, indexed by their results and bounds. */
  readonly counts = new Map<string, CountRead>()
  /** The absence conditions, indexed by names that the readers choose. */
  readonly absences = new Map<string, Absence>()
  /** True if more was read than `bounds` allows, so that `keys` and `ranges` are incomplete. */
  isOverflowed = false
  /** False if two reads of a range can have different results, so that both must be recorded. */
  protected readonly isOfOneSnapshot: boolean = true
  private readonly bounds: ReadSetBounds
  private scanned: { readonly all: RangeSet; readonly withValues: RangeSet } | undefined
  private counted: RangeSet | undefined
  /** The last page of each range, by `pageId`. It is kept only if the reads are of several snapshots. */
  private lastPages: Map<string, RangeRead> | undefined
  /** The highest `BufferMark.locked` of the recorded pages. */
  private lockedMax = 0
  private copies = 0
  private keyBytes = 0
  private copiedBytes = 0

  constructor(bounds = readSetBounds) {
    this.bounds = bounds
  }

  get isEmpty(): boolean {
    return this.keys.size === 0 && this.ranges.length === 0 && !this.hasCounts && !this.isOverflowed
  }
  get hasCounts(): boolean {
    return this.counts.size > 0 || this.absences.size > 0
  }

  /** Returns true if a write of this key can change what was read. Reads after an overflow are not considered. */
  has(key: Uint8Array): boolean {
    const id = mapKey(key)
    const read = this.keys.get(id)
    // A read that only checked that the key exists is not affected by a put.
    if (read !== undefined && read.isPresence !== true) return true
    return this.scanned?.all.has(id) === true || this.counted?.has(id) === true
  }

  /** Returns the start of each scan or count whose range contains one of the keys. */
  scansWith(items: ReadonlyArray<KeyItem>): ReadonlyArray<Uint8Array> {
    const { counted, scanned } = this
    if (scanned === undefined && counted === undefined) return []
    const inside = items.filter(({ key }) => scanned?.all.has(mapKey(key)) || counted?.has(mapKey(key)))
    if (inside.length === 0) return []
    const reads = [...this.ranges, ...this.counts.values()].filter(({ range }) =>
      inside.some(({ key }) => keyInRange(key, range.start, range.end))
    )
    return [...new Map(reads.map(({ scanStart }) => [mapKey(scanStart), scanStart])).values()]
  }

  /** Records the read of a key. The arguments are copied, so the caller may change them afterwards. */
  addKey(key: Uint8Array, value: Uint8Array | undefined): void {
    const id = mapKey(key)
    const known = this.keys.get(id)
    if (known === undefined ? !this.admit(key.length) : known.isPresence !== true) return
    const bytes = value?.length ?? 0
    const isCopied = value === undefined || this.mayCopy(bytes + copyOverheadBytes)
    this.keys.set(id, {
      key: this.copyOf(key),
      bytes,
      isCopied,
      value: isCopied ? value && this.copyOf(value) : undefined
    })
  }

  /** Records only that the key has a value. A later `addKey` replaces this record. */
  addPresence(key: Uint8Array): void {
    const id = mapKey(key)
    if (this.keys.has(id) || !this.admit(key.length)) return
    this.keys.set(id, { key: this.copyOf(key), bytes: 0, isCopied: true, value: undefined, isPresence: true })
  }

  /**
   * Records one page of a scan. Entries outside the range are ignored. The entries are copied, so the caller may change
   * them afterwards.
   */
  addRange(read: PageRead): void {
    if (this.isRepeated(read)) return
    this.scanned ??= { all: new RangeSet(), withValues: new RangeSet() }
    const { all, withValues } = this.scanned
    // Skip the part that is already recorded. For example, a loop that takes the first row and deletes it always scans
    // from the same start. But a record leaves out the keys that were locked before its scan, so it does not cover an
    // earlier scan, which reads those keys from the snapshot.
    const isOlderView = (read.buffered?.locked ?? 0) < this.lockedMax
    const mayDiffer = isOlderView || !this.isOfOneSnapshot
    const range = mayDiffer ? read.range : (read.keysOnly ? all : withValues).skip(read.range, read.reverse)
    if (range === undefined || !this.admit(range.start.length + range.end.length)) return
    const [start, end] = [mapKey(range.start), endId(range)]
    all.add(start, end)
    if (!read.keysOnly) withValues.add(start, end)
    this.lockedMax = Math.max(this.lockedMax, read.buffered?.locked ?? 0)
    const inside = entriesIn(range, read.entries)
    const entries = this.mayCopy(copiedBytesOf(inside))
      ? inside.map((entry): Entry => [this.copyOf(entry[0]), this.copyOf(entry[1])])
      : undefined
    this.keepPage({ ...read, range: { start: own(range.start), end: own(range.end) }, entries })
  }

  addCount({ count, range, scanStart }: CountRead): void {
    const [start, end] = [mapKey(range.start), endId(range)]
    const id = `${count} ${start.length} ${start}${end}`
    if (this.counts.has(id) || !this.admit(id.length)) return
    this.counted ??= new RangeSet()
    this.counted.add(start, end)
    this.counts.set(id, { count, range: { start: own(range.start), end: own(range.end) }, scanStart })
  }

  addAbsence(name: string, absence: Absence): void {
    if (!this.absences.has(name) && this.admit(name.length)) this.absences.set(name, absence)
  }

  /**
   * Adds the reads of later snapshots, except those that include a key of `exemptIds`. A result that differs from a
   * recorded one is added beside it, so that the validation fails on one of the two.
   */
  addLater(later: ReadSet, exemptIds: ReadonlyArray<string>): void {
    const exempt = new Set(exemptIds)
    const sorted = new SortedIds([...exempt])
    const isExempt = (range: Range): boolean => sorted.between(mapKey(range.start), endId(range), 1).length > 0
    // A set of several snapshots can take over any number of other sets, so their copies count towards its bound.
    const mayKeep = (bytes: number): boolean => this.isOfOneSnapshot || this.mayCopy(bytes)
    const addPage = (read: RangeRead): void => {
      if (this.isRepeated(read) || !this.admit(read.range.start.length + read.range.end.length)) return
      this.keepPage(mayKeep(copiedBytesOf(read.entries ?? [])) ? read : { ...read, entries: undefined })
    }
    for (const [id, read] of later.keys) {
      if (exempt.has(id)) continue
      const { isCopied, isPresence, key, value } = read
      if (!this.keys.has(id)) {
        if (!this.admit(key.length)) continue
        const isKept = value === undefined || mayKeep(value.length + copyOverheadBytes)
        this.keys.set(id, isKept ? read : { ...read, isCopied: false, value: undefined })
      } else if (!isCopied || isPresence) addPage({ ...pageOfKey(key, value), entries: undefined })
      else if (this.hasOtherResult(key, value)) addPage(pageOfKey(key, value))
    }
    for (const read of later.ranges) if (!isExempt(read.range)) addPage({ ...read, buffered: undefined })
    for (const [id, read] of later.counts) if (!isExempt(read.range) && this.admit(id.length)) this.counts.set(id, read)
    for (const [name, absence] of later.absences) this.addAbsence(name, absence)
    this.isOverflowed ||= later.isOverflowed
  }

  /** Returns true if the set has a read of the key, and does not know that its result was `value`. */
  protected hasOtherResult(key: Uint8Array, value: Uint8Array | undefined): boolean {
    const known = this.keys.get(mapKey(key))
    if (known === undefined) return false
    if (!known.isCopied || known.isPresence) return true
    return known.value === undefined || value === undefined ? known.value !== value : !equalBytes(known.value, value)
  }

  overflowError(isolation: Isolation = "serializable"): KvError {
    const { keyBytesMax, readsMax } = this.bounds
    const message =
      isolation === "snapshot"
        ? `transaction: it has too many references to check${nothingWritten}. The limit is ${readsMax} reads, with ${keyBytesMax} bytes of keys. Write or delete fewer rows at a time`
        : `transaction: it has read too much for serializable isolation${nothingWritten}. The limit is ${readsMax} single keys and pages of scans, with ${keyBytesMax} bytes of keys. Read ranges instead of single keys, divide the work, or pass isolation: "snapshot"`
    return new KvError({ reason: "invalid-argument", code: "too-large", message })
  }

  /** Returns true if a page of the same range is recorded, whose validation also covers `read`. */
  private isRepeated(read: RangeRead): boolean {
    const last = this.lastPages?.get(pageId(read))
    if (last?.entries === undefined) return last !== undefined
    return read.entries !== undefined && isSamePage(last.entries, entriesIn(read.range, read.entries))
  }

  private keepPage(read: RangeRead): void {
    this.ranges.push(read)
    if (this.isOfOneSnapshot) return
    this.lastPages ??= new Map()
    this.lastPages.set(pageId(read), read)
  }

  private admit(keyBytes: number): boolean {
    this.keyBytes += keyBytes
    const reads = this.keys.size + this.ranges.length + this.counts.size + this.absences.size
    this.isOverflowed ||= this.keyBytes > this.bounds.keyBytesMax || reads >= this.bounds.readsMax
    return !this.isOverflowed
  }

  private copyOf(bytes: Uint8Array): Uint8Array {
    return this.copies++ < slabCopiesMax ? slabCopy(bytes) : own(bytes)
  }

  private mayCopy(bytes: number): boolean {
    if (this.copiedBytes + bytes > this.bounds.copiedBytesMax) return false
    this.copiedBytes += bytes
    return true
  }
}
