/**
 * The mark of the data directory: counters that reveal whether the directory was replaced by an older copy
 * (docs/internals/decisions/0027-older-copies.md). The mark is stored as the state of group 0 of the Raft log, which no region
 * uses. The danger of an older copy is its missing votes and log entries, so the mark shares their file and their sync.
 */
import type { GroupAppend, RaftLogService } from "@reefkv/engine"
import { decode, encode, metapb, type StoreMark } from "@reefkv/wire"
import { isProvenDamage } from "./unreadable.ts"

export const markGroupId = 0

/** The mark of a new directory, or of a directory that was written without marks. It is lower than every other mark. */
const noMark: StoreMark = { starts: 0, steps: 0 }

/**
 * Reads the mark. A corrupt mark counts as `noMark`, which is safe: the directory is then treated as an older copy.
 * Throws EngineError.
 */
export const readStoredRun = (raftLog: Pick<RaftLogService, "group">): StoreMark => {
  try {
    const state = raftLog.group(markGroupId)?.state
    if (state === undefined) return noMark
    const { starts, steps } = decode(metapb.StoreRun, state)
    return { starts, steps }
  } catch (error) {
    if (isProvenDamage(error) && error.groupId === markGroupId) return noMark
    throw error
  }
}

export const markAppend = ({ starts, steps }: StoreMark): GroupAppend => ({
  groupId: markGroupId,
  entries: [],
  state: encode(metapb.StoreRun, metapb.StoreRun.create({ starts, steps }))
})
