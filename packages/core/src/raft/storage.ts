/**
 * Read access of Raft to the durable log. The caller writes: it persists each Ready, and from `advanceAppend` on the storage
 * must return what the Ready contained. All methods are synchronous. For an index out of range they return `compacted` or
 * `unavailable` and never throw.
 */
import type { ConfState, Entry, HardState, Snapshot } from "./types.ts"

export interface Storage {
  /** Read once, at construction. */
  initialState(): { readonly hardState: HardState; readonly confState: ConfState }
  /** Index of the first entry that can be read; 1 in a fresh log, truncated index + 1 later. */
  firstIndex(): number
  /** Index of the last durable entry; `firstIndex() - 1` when there is none. */
  lastIndex(): number
  /** Term of an entry in `[firstIndex - 1, lastIndex]`. An append of the first entry needs the term of the entry before. */
  term(index: number): number | "compacted" | "unavailable"
  /**
   * Entries in `[from, to)`, in order, without gaps, at least one, then as many as fit in `maxBytes`. `compacted` when
   * `from < firstIndex()`. `unavailable` when `to > lastIndex() + 1`, or while the entries are still being loaded.
   */
  entries(from: number, to: number, maxBytes: number): ReadonlyArray<Entry> | "compacted" | "unavailable"
  /**
   * A snapshot for peer `to`. Returns `temporarilyUnavailable` while the snapshot is generated,
   * and starts that if need be; Raft calls again when the next append to that peer is due.
   */
  snapshot(to: number): Snapshot | "temporarilyUnavailable"
}
