/**
 * Bounds the memory of the newest entries of all groups, which each `GroupIndex` keeps. The oldest appends are evicted
 * first.
 */
import type { LogEntry } from "@reefkv/engine"
import { cacheBytesOf, type GroupIndex } from "./GroupIndex.ts"

/** Appends without cached entries are removed once the list has doubled and has at least this length. */
const appendsMin = 1_024

export class EntryCache {
  private readonly bytesMax: number
  private bytes = 0
  /** From `oldest` on: the appends, each with the index of its last entry. */
  private appends: Array<{ readonly group: GroupIndex; readonly index: number }> = []
  private oldest = 0
  private appendsMax = appendsMin

  constructor(bytesMax: number) {
    this.bytesMax = bytesMax
  }

  /** `entries` are the last ones of the group. */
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

/** A small view into a network frame would keep the whole frame in memory, beyond the bound. */
const holdsOtherMemory = (data: Uint8Array): boolean => data.byteOffset > 0 && data.buffer.byteLength > 2 * data.length
