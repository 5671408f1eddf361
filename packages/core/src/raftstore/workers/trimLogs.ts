/**
 * Truncates the logs of regions with a single replica when the store starts and stops. Log GC works at intervals, so
 * the logs of a program that only ever runs for a moment would grow forever. No other replica needs the entries, so no
 * command is proposed.
 */
import { type EngineError, type EngineService, type RaftLogService, WriteBatch } from "@reefkv/engine"
import { isCorruption } from "@reefkv/engine/internal"
import type { metapb } from "@reefkv/wire"
import { Effect } from "effect"
import type { StoreConfig } from "../contract/StoreConfig.ts"
import { readEngine } from "../disk/readEngine.ts"
import { type ApplyState, putApplyState, readApplyState } from "../disk/records.ts"
import { compactLogs, isOverQuietSize, type LogGcTask, quietLogBytes } from "./logGc.ts"

interface Files {
  readonly engine: EngineService
  readonly raftLog: RaftLogService
}

/** The store's loop must not run. Also finishes the truncations that any region has applied, but not yet done. */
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

/** A failed read, or damage in one region, is left to the peer or the scrub that meets it next. */
const trimmedUnlessDamaged = (files: Files, config: StoreConfig, region: metapb.Region): ApplyState | undefined => {
  try {
    return trimmed(files, config, region)
  } catch (error) {
    if (isCorruption(error) && (error.isUnreadable === true || (error.groupId ?? error.key) !== undefined))
      return undefined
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
