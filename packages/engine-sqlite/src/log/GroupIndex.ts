/**
 * The in-memory index of one group's log. It holds the row number in the file (`seq`), the term and the size of each
 * stored entry. The newest entries are also cached with their data, up to the limit of the store's cache.
 *
 * The index is changed only after the change has been written to disk.
 */
import type { EngineError, GroupLog, LogEntry, TruncationMark } from "@reefkv/engine"

/** Rows `[from, to]` of the file that hold replaced, compacted or destroyed entries and can be deleted. */
export type DeadRun = readonly [from: number, to: number]

/** Each entry takes three numbers in `GroupIndex.rows`: its `seq`, its term and its size. */
const termAt = 1
const sizeAt = 2
const rowLength = 3

export class GroupIndex {
  truncated: TruncationMark
  /** Rows of this group before `firstSeq` are from before its last reset or destroy, and do not count. */
  firstSeq: number
  state: Uint8Array | undefined
  /** Set if the state in the file is corrupt, until it is written again. */
  damage: EngineError | undefined
  /**
   * The `seq`, term and size of each entry after `truncated`. They share one array, because each additional array would
   * take 64 bytes in every idle region.
   */
  private rows: Array<number> = []
  /** The cached entries, which end with `lastIndex`; may be empty. */
  private recent: Array<LogEntry> = []

  constructor(truncated: TruncationMark, firstSeq: number, state: Uint8Array | undefined) {
    this.truncated = truncated
    this.firstSeq = firstSeq
    this.state = state
  }

  get truncatedIndex(): number {
    return this.truncated.index
  }
  get lastIndex(): number {
    return this.truncated.index + this.count
  }
  get count(): number {
    return this.rows.length / rowLength
  }

  /** The entry's offset in `rows`. Out of bounds if the log does not have the entry. */
  private rowOf(index: number): number {
    return (index - this.truncated.index - 1) * rowLength
  }

  /** Throws if the state is corrupt. */
  log(): GroupLog {
    if (this.damage !== undefined) throw this.damage
    return {
      truncated: this.truncated,
      lastIndex: this.lastIndex,
      lastTerm: this.term(this.lastIndex) ?? this.truncated.term,
      state: this.state
    }
  }

  term(index: number): number | undefined {
    return index === this.truncated.index ? this.truncated.term : this.rows[this.rowOf(index) + termAt]
  }

  /**
   * Rows of the entries from `index` on, in reverse order. Deleting them in this order never leaves a gap in the log.
   */
  tailRuns(index: number): Array<DeadRun> {
    const runs: Array<DeadRun> = []
    const first = Math.max(index, this.truncated.index + 1)
    for (let i = this.lastIndex; i >= first; i--) {
      const seq = this.seq(i)
      const last = runs[runs.length - 1]
      if (last !== undefined && last[0] === seq + 1) runs[runs.length - 1] = [seq, last[1]]
      else runs.push([seq, seq])
    }
    return runs
  }

  /** Removes the entries from `index` on; returns the bytes removed from the cache. */
  truncateTail(index: number): number {
    const removed = this.lastIndex - index + 1
    if (removed <= 0) return 0
    const dropped = this.recent.splice(Math.max(0, this.recent.length - removed))
    this.rows.length = this.rowOf(index)
    return bytesOf(dropped)
  }

  push(seq: number, term: number, size: number): void {
    this.rows.push(seq, term, size)
  }

  /**
   * Adds an entry to the cache after `push`. The caller must cache all following entries too, because the cache must
   * end with the last entry.
   */
  cache(entry: LogEntry): void {
    this.recent.push(entry)
  }

  /** Removes the cached entries up to and including `index`; returns their bytes. */
  uncacheUpTo(index: number): number {
    const first = this.lastIndex - this.recent.length + 1
    return index < first ? 0 : bytesOf(this.recent.splice(0, index - first + 1))
  }

  /** Returns the rows to delete and the bytes removed from the cache. */
  compact(mark: TruncationMark): { readonly dead: Array<DeadRun>; readonly uncached: number } {
    const uncached = this.uncacheUpTo(mark.index)
    const end = this.rowOf(mark.index + 1)
    const dead = runsOf(this.rows, end)
    this.rows = this.rows.slice(end)
    this.truncated = mark
    return { dead, uncached }
  }

  /**
   * Returns the exclusive end index of a read from `from` that fits in `maxBytes`. The read has at least one entry, and
   * ends at `to` at the latest.
   */
  cut(from: number, to: number, maxBytes: number): number {
    let bytes = 0
    let end = from
    while (end < to) {
      bytes += this.rows[this.rowOf(end) + sizeAt]!
      if (bytes > maxBytes && end > from) break
      end++
    }
    return end
  }

  cached(index: number): LogEntry | undefined {
    return this.recent[index - (this.lastIndex - this.recent.length + 1)]
  }

  isCached(index: number): boolean {
    return index > this.lastIndex - this.recent.length
  }

  /**
   * True if `seq` is the row of the current entry at `index`. False if the entry in that row was replaced or compacted.
   */
  has(index: number, seq: number): boolean {
    return this.rows[this.rowOf(index)] === seq
  }

  /** The first row from `seq` on that has an entry of this group. */
  seqFrom(seq: number): number | undefined {
    const { rows } = this
    for (let at = 0; at < rows.length; at += rowLength) if (rows[at]! >= seq) return rows[at]
    return undefined
  }

  /** The size of the entries in the rows `[from, to)`. Each counts at least one byte. */
  bytesIn(from: number, to: number): number {
    const { rows } = this
    let bytes = 0
    for (let at = 0; at < rows.length && rows[at]! < to; at += rowLength)
      if (rows[at]! >= from) bytes += rows[at + sizeAt]! + 1
    return bytes
  }

  /** A 32-bit hash of the rows, terms and sizes of all entries. It is stored in `raft.db`, so it must not change. */
  entriesSum(): number {
    const { rows } = this
    let sum = 0
    for (let at = 0; at < rows.length; at++) {
      sum = Math.imul(sum ^ rows[at]!, 0x9e37_79b1)
      sum ^= sum >>> 15
    }
    return sum >>> 0
  }

  seq(index: number): number {
    return this.rows[this.rowOf(index)]!
  }
}

/** Estimated memory of a cached entry besides its data. */
const entryOverheadBytes = 64
export const cacheBytesOf = (entry: LogEntry): number => entry.data.length + entryOverheadBytes
const bytesOf = (entries: ReadonlyArray<LogEntry>): number => {
  let bytes = 0
  for (const entry of entries) bytes += cacheBytesOf(entry)
  return bytes
}

const runsOf = (rows: ReadonlyArray<number>, end: number): Array<DeadRun> => {
  const runs: Array<DeadRun> = []
  for (let at = 0; at < end; at += rowLength) {
    const seq = rows[at]!
    const last = runs[runs.length - 1]
    if (last !== undefined && last[1] === seq - 1) runs[runs.length - 1] = [last[0], seq]
    else runs.push([seq, seq])
  }
  return runs
}
