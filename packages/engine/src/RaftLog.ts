/**
 * The interface of the log store: entries, a state record and a truncation mark for each Raft group. One pass of the store
 * loop appends for many groups with one sync. The log store does not apply the rules of Raft.
 *
 * Per group the kept entries are contiguous: `firstIndex = truncated.index + 1 … lastIndex`.
 */
import { Context, type Effect } from "effect"
import type { EngineError } from "./EngineError.ts"

export interface LogEntry {
  readonly index: number
  readonly term: number
  /** The entry type, a number from 0 to 255 that only the caller interprets. */
  readonly kind: number
  readonly data: Uint8Array
}

/** Index and term of the last compacted entry. Raft needs its term to match the first kept entry. */
export interface TruncationMark {
  readonly index: number
  readonly term: number
}

/** The changes of one group in an append. */
export interface GroupAppend {
  readonly groupId: number
  /**
   * The consecutive entries to append; may be empty. All stored entries from `entries[0].index` on are replaced,
   * including any beyond the last new entry. A gap after the last stored index is a defect.
   */
  readonly entries: ReadonlyArray<LogEntry>
  /** The group's new state record (hard state); absent to keep the old one. */
  readonly state?: Uint8Array | undefined
  /**
   * If set, deletes all stored entries and sets the truncation mark, before `entries` are added. Used for a new group,
   * and after a snapshot.
   */
  readonly reset?: TruncationMark | undefined
}

/** Bounds and state of a group's log, available without reading entries. A corrupt state throws "corrupt" with `groupId`. */
export interface GroupLog {
  readonly truncated: TruncationMark
  /** The index of the last entry, or `truncated.index` if the group has no entries. */
  readonly lastIndex: number
  readonly lastTerm: number
  readonly state: Uint8Array | undefined
}

export interface RaftLogService {
  /** Appends atomically to all given groups, and is durable on return. Each group may appear only once. */
  append(groups: ReadonlyArray<GroupAppend>): Effect.Effect<void, EngineError>
  /** The group's bounds and state, from memory; undefined for an unknown group. Throws EngineError. */
  group(groupId: number): GroupLog | undefined
  /** The ids of all groups, ascending. */
  groups(): Array<number>
  /**
   * Entries `[from, to)`: at least one, then as many as fit in `maxBytes` of data. Asking for an index that is not stored
   * is a defect. Throws EngineError.
   */
  entries(groupId: number, from: number, to: number, maxBytes: number): Array<LogEntry>
  /** Term of a stored entry or of the truncation mark; undefined for other indexes. Throws EngineError. */
  term(groupId: number, index: number): number | undefined
  /**
   * Deletes all entries up to and including `mark.index`. The mark must match a stored entry or the current mark in index and
   * term; anything else is a defect. Not necessarily durable on return, and the space may be freed later.
   */
  compact(
    groups: ReadonlyArray<{ readonly groupId: number; readonly mark: TruncationMark }>
  ): Effect.Effect<void, EngineError>
  /** Deletes the groups with entries, state and mark; durable on return. Unknown ids are ignored. */
  destroy(groupIds: ReadonlyArray<number>): Effect.Effect<void, EngineError>
  /**
   * Returns an error with `groupId` for each group that was found to have lost a write when the log was opened. Such a
   * group can be read, but its state and entries may be outdated. The error stays until the group is destroyed. Only a
   * log that can detect lost writes implements this.
   */
  readonly mismatches?: () => ReadonlyArray<EngineError>
  readonly stats: () => {
    readonly sizeBytes: number
    readonly entries: number
    readonly groups: number
    /** As in `EngineStats`. */
    readonly reclaimableBytes?: number
    readonly reclaimedBytes?: number
  }
}

export class RaftLog extends Context.Service<RaftLog, RaftLogService>()("@reefkv/engine/RaftLog") {}
