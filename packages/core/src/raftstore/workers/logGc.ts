/**
 * Log compaction:
 *
 *   1. The leader chooses an index (`chooseCompactIndex`) and proposes `compactLog`.
 *   2. Each replica applies the command: its apply state gets the truncation mark.
 *   3. The log-GC worker syncs the engine, and after that truncates the logs (`compactLogs`).
 *
 * The sync must come first. Data is written without sync, and after a crash the lost part is applied again from the log, so the
 * log may drop an entry only when its data is durable.
 */
import type { EngineError, EngineService, RaftLogService, TruncationMark } from "@reefkv/engine"
import type { RegionId } from "@reefkv/wire"
import { Effect, Scheduler } from "effect"
import type { StoreConfig } from "../contract/StoreConfig.ts"
import { readEngine } from "../disk/readEngine.ts"

export interface LogGcState {
  /** First index in the log: truncated index + 1. */
  readonly firstIndex: number
  readonly appliedIndex: number
  /** Match index of each follower and learner. */
  readonly matchIndexes: ReadonlyArray<number>
  /** For each peer that receives a snapshot or catches up after one, the index after which it needs the log. */
  readonly pendingSnapshotIndexes: ReadonlyArray<number>
  /** Size of the log, estimated. */
  readonly logBytes: number
}
export type LogGcLimits = Pick<StoreConfig, "logGcCountLimit" | "logGcBytesLimit" | "logGcThreshold">

/**
 * The last index to truncate, or undefined if there is too little to truncate.
 *
 * - Below the limits, all entries that a follower still needs are kept, and at least `logGcThreshold` entries are truncated.
 * - Over the count or byte limit, entries that a slow follower needs are truncated too: it will receive a snapshot. Entries
 *   after a snapshot are kept until its peer has caught up, or the log reaches twice a limit.
 * - The last applied entry is always kept, so that its term can be read.
 *
 * Source: tikv `on_raft_gc_log_tick`.
 */
export const chooseCompactIndex = (state: LogGcState, limits: LogGcLimits): number | undefined => {
  const { firstIndex, appliedIndex } = state
  if (appliedIndex <= firstIndex) return undefined
  const kept = appliedIndex - firstIndex + 1
  const over = Math.max(kept / limits.logGcCountLimit, state.logBytes / limits.logGcBytesLimit)
  const applied = appliedIndex - 1
  let index = Math.min(applied, ...state.matchIndexes)
  if (over >= 1) {
    index = applied
    if (over < forcedOverLimits) index = Math.min(index, ...state.pendingSnapshotIndexes)
  } else if (index - firstIndex + 1 < limits.logGcThreshold) return undefined
  return index >= firstIndex ? index : undefined
}
/**
 * When the log reaches this multiple of a limit, even the entries that a peer needs after its snapshot are truncated.
 */
const forcedOverLimits = 2

/**
 * The log of a region without new entries is truncated if it is larger than this, even if it has only a few entries.
 */
export const quietLogBytes = 16 * 1024

/**
 * True if a log of `count` entries is larger than `quietLogBytes`. `read` is the result of reading the log with that
 * byte limit.
 */
export const isOverQuietSize = (read: ReadonlyArray<{ readonly data: Uint8Array }>, count: number): boolean =>
  read.length < count || (read[0]?.data.length ?? 0) > quietLogBytes

export interface LogGcTask {
  readonly regionId: RegionId
  /** Index and term of the last entry to truncate, as in the apply state. */
  readonly mark: TruncationMark
}

/** Syncs the engine once, then truncates the logs of all these regions. */
export const compactLogs = Effect.fnUntraced(function* (
  engine: EngineService,
  raftLog: RaftLogService,
  tasks: ReadonlyArray<LogGcTask>
): Effect.fn.Return<void, EngineError> {
  if (tasks.length === 0) return
  yield* engine.sync
  // Check each log again, because during the sync its region may have been destroyed, compacted further, or reset by a
  // snapshot. Yielding is disabled, so that the store's loop cannot run between this check and the compaction.
  yield* readEngine(() =>
    tasks.flatMap(({ regionId, mark }) => {
      const group = raftLog.group(regionId)
      if (group === undefined || mark.index <= group.truncated.index || mark.index > group.lastIndex) return []
      return raftLog.term(regionId, mark.index) === mark.term ? [{ groupId: regionId, mark }] : []
    })
  ).pipe(
    Effect.flatMap((marks) => (marks.length > 0 ? raftLog.compact(marks) : Effect.void)),
    Effect.provideService(Scheduler.PreventSchedulerYield, true)
  )
})
