/**
 * The mark of the data directory (docs/decisions/0027-older-copies.md). It is the state of group 0 of the Raft log, which no
 * region has: votes and entries are what an older copy has forgotten, so the mark is in the same file, and in the same sync.
 */
import { EngineError, type GroupAppend, type RaftLogService } from "@reefkv/engine"
import { decode, encode, metapb, type StoreMark } from "@reefkv/wire"

export const markGroupId = 0

/** `forgottenBelow` is stored with the mark for a start without the scheduler, which otherwise tells it. */
type StoredRun = StoreMark & Pick<metapb.StoreRun, "forgottenBelow">

/** Below all others. Of a new directory, and of one that was written without marks. */
const noMark: StoredRun = { starts: 0, steps: 0, forgottenBelow: 0 }

/** A corrupt mark counts as none, so that the directory is taken for an older copy, which is safe. Throws EngineError. */
export const readStoredRun = (raftLog: Pick<RaftLogService, "group">): StoredRun => {
  try {
    const state = raftLog.group(markGroupId)?.state
    if (state === undefined) return noMark
    const { forgottenBelow, starts, steps } = decode(metapb.StoreRun, state)
    return { forgottenBelow, starts, steps }
  } catch (error) {
    if (error instanceof EngineError && error.reason === "corrupt" && error.groupId === markGroupId) return noMark
    throw error
  }
}

export const readMark = (raftLog: Pick<RaftLogService, "group">): StoreMark => {
  const { starts, steps } = readStoredRun(raftLog)
  return { starts, steps }
}

export const markAppend = ({ forgottenBelow, starts, steps }: StoredRun): GroupAppend => ({
  groupId: markGroupId,
  entries: [],
  state: encode(metapb.StoreRun, metapb.StoreRun.create({ forgottenBelow, starts, steps }))
})
