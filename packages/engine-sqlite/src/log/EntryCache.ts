/**
 * Bounds the memory of the newest entries of all groups, which each `GroupIndex` keeps. The oldest appends are evicted
 * first.
 */
import type { LogEntry } from "@reefkv/engine"
import { cacheBytesOf, type GroupIndex } from "./GroupIndex.ts"

/** The list `appends` is pruned of appends without cached entries when it has doubled and has at least this length. */
const appendsMin = 1_024

export class EntryCache {
  private readonly bytesMax: number
  private bytes = 0
  /**
   * The eviction queue: each append with the index of its last entry. The items before `oldest` are already evicted.
   */
  private appends: Array<{ readonly group: GroupIndex; readonly index: number }> = []
  private oldest = 0
  private appendsMax = appendsMin

  constructor(bytesMax: number) {
    this.bytesMax = bytesMax
  }

  /** Caches `entries`, which must be the last entries of the group, and evicts old entries if the cache is full. */
  add(group: GroupIndex, entries: ReadonlyArray<LogEntry>): void {
    for (const entry of entries) {
      group.cache(holdsOtherMemory(entry.data) ? { ...entry, data: new Uint8Array(entry.data) } : entry)
      this.bytes += cacheBytesOf(entry)
    }
    this.appends.push({ group, index: group.lastIndex })
    while (this.bytes > this.bytesMax && this.oldest < this.appends.length) {
      const append = this.appends[this.oldest++]!
      this.bytes -= append.group.uncacheUpTo(append.index)
    }
    if (this.appends.length >= this.appendsMax) this.dropUncached()
  }

  /** A group has removed cached entries, because they were compacted or replaced. */
  onRemoved(bytes: number): void {
    this.bytes -= bytes
  }

  private dropUncached(): void {
    this.appends = this.appends.slice(this.oldest).filter(({ group, index }) => group.cached(index) !== undefined)
    this.oldest = 0
    this.appendsMax = Math.max(appendsMin, 2 * this.appends.length)
  }
}

/**
 * True if `data` is a small view into a larger buffer, such as a network frame. Caching the view would keep the whole
 * buffer alive, and exceed the cache's limit.
 */
const holdsOtherMemory = (data: Uint8Array): boolean => data.byteOffset > 0 && data.buffer.byteLength > 2 * data.length
