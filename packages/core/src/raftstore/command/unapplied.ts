/** The writes that a store has in its Raft log, but not in its engine. After a crash, the engine lacks the newest writes. */
import { type EngineService, isCorruption, type RaftLogService } from "@reefkv/engine"
import { EntryKind } from "../../raft/types.ts"
import { CommandError, decodeCommand } from "../codec/commandCodec.ts"
import type { WriteCommand } from "../contract/Router.ts"
import { RecordError, readApplyState } from "../disk/records.ts"

const readBytesMax = 4 * 1024 * 1024

/**
 * Visits the writes of all entries after the applied indexes, including entries that may never be committed. Call it
 * before the store starts. It skips the rest of a damaged log, because the store never applies that. Throws EngineError.
 */
export const visitUnappliedWrites = (
  engine: EngineService,
  raftLog: RaftLogService,
  visit: (write: WriteCommand) => void
): void => {
  const visitGroup = (groupId: number): void => {
    const log = raftLog.group(groupId)
    if (log === undefined || log.lastIndex === log.truncated.index) return
    let next = Math.max(log.truncated.index, readApplyState(engine.latest, groupId)?.appliedIndex ?? 0) + 1
    while (next <= log.lastIndex) {
      for (const { data, kind } of raftLog.entries(groupId, next, log.lastIndex + 1, readBytesMax)) {
        next++
        const command = kind === EntryKind.normal ? decodeCommand(data) : undefined
        if (command?.type === "write") for (const write of command.commands) visit(write)
      }
    }
  }
  for (const groupId of raftLog.groups()) {
    try {
      visitGroup(groupId)
    } catch (error) {
      if (!(isCorruption(error) || error instanceof RecordError || error instanceof CommandError)) throw error
    }
  }
}
