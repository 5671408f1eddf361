/**
 * Truncates the logs of regions with a single replica when the store starts and stops. Log GC works at intervals, so
 * the logs of a program that only ever runs for a moment would grow forever. No other replica needs the entries, so no
 * command is proposed.
 */
import { type EngineError, type EngineService, type RaftLogService, WriteBatch } from "@reefkv/engine"
import type { metapb } from "@reefkv/wire"
import { Effect } from "effect"
import type { StoreConfig } from "../contract/StoreConfig.ts"
import { readEngine } from "../disk/readEngine.ts"
import { type ApplyState, putApplyState, readApplyState } from "../disk/records.ts"
import { isFailedRead, isProvenDamage } from "../disk/unreadable.ts"
import { compactLogs, isOverQuietSize, type LogGcTask, quietLogBytes } from "./logGc.ts"

interface Files {
  readonly engine: EngineService
  readonly raftLog: RaftLogService
}

/**
 * Call this only while the store's loop is not running. In any region, it also truncates a log whose compaction was
 * applied but not carried out yet.
 */
export const trimLogs = Effect.fnUntraced(function* (
  files: Files,
  config: StoreConfig,
  regions: ReadonlyArray<metapb.Region>
): Effect.fn.Return<void, EngineError> {
  const batch = new WriteBatch()
  const tasks: Array<LogGcTask> = []
  for (const region of regions) {
    const trimmed = yield* readEngine(() => trimmedUnlessDamaged(files, config, region))
    if (trimmed === undefined) continue
    if (region.peers.length === 1) putApplyState(batch, region.id, trimmed)
    tasks.push({ regionId: region.id, mark: { index: trimmed.truncatedIndex, term: trimmed.truncatedTerm } })
  }
  if (tasks.length === 0) return
  yield* files.engine.write(batch, { sync: false })
  yield* compactLogs(files.engine, files.raftLog, tasks)
})

/**
 * Ignores a failed read, and damage that is limited to one region. The peer or the scrub handles these when it next
 * reads the data.
 */
const trimmedUnlessDamaged = (files: Files, config: StoreConfig, region: metapb.Region): ApplyState | undefined => {
  try {
    return trimmed(files, config, region)
  } catch (error) {
    if (isFailedRead(error) || (isProvenDamage(error) && (error.groupId ?? error.key) !== undefined)) return undefined
    throw error
  }
}

/** The apply state after the truncation; undefined if the log stays as it is. */
const trimmed = ({ engine, raftLog }: Files, config: StoreConfig, region: metapb.Region): ApplyState | undefined => {
  const apply = readApplyState(engine.latest, region.id)
  const log = raftLog.group(region.id)
  if (apply === undefined || log === undefined) return undefined
  const { appliedIndex, appliedTerm } = apply
  const first = log.truncated.index + 1
  if (appliedIndex < first || raftLog.term(region.id, appliedIndex) !== appliedTerm) return undefined
  const count = appliedIndex - first + 1
  const isLarge = (): boolean =>
    count > config.logGcThreshold ||
    isOverQuietSize(raftLog.entries(region.id, first, appliedIndex + 1, quietLogBytes), count)
  if (region.peers.length === 1 && isLarge())
    return { ...apply, truncatedIndex: appliedIndex, truncatedTerm: appliedTerm }
  return apply.truncatedIndex >= first ? apply : undefined
}
