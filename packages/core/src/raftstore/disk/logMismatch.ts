import type { EngineError, RaftLogService } from "@reefkv/engine"
import type { RegionId } from "@reefkv/wire"

/** The error if the region's log has lost a write. The log is readable, but may lack a vote or acknowledged entries. */
export const logMismatchOf = (raftLog: RaftLogService, regionId: RegionId): EngineError | undefined =>
  raftLog.mismatches?.().find(({ groupId }) => groupId === regionId)
