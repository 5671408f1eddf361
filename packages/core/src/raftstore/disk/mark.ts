/**
 * The mark of the data directory: counters that reveal an older copy of it (docs/decisions/0027-older-copies.md). The
 * mark is stored as the state of group 0 of the Raft log, which no region uses. An older copy lacks votes and entries,
 * so the mark is written to the same file as those, in the same sync.
 */
import type { GroupAppend, RaftLogService } from "@reefkv/engine"
import { decode, encode, metapb, type StoreMark } from "@reefkv/wire"
import { isProvenDamage } from "./unreadable.ts"

export const markGroupId = 0

/** `forgottenBelow` normally comes from the scheduler. It is stored with the mark for starts without the scheduler. */
type StoredRun = StoreMark & Pick<metapb.StoreRun, "forgottenBelow">

/** Lower than all other marks. It stands for a new directory, or one that was written without marks. */
const noMark: StoredRun = { starts: 0, steps: 0, forgottenBelow: 0 }

/** A corrupt mark counts as none, so that the directory is taken for an older copy, which is safe. Throws EngineError. */
export const readStoredRun = (raftLog: Pick<RaftLogService, "group">): StoredRun => {
  try {
    const state = raftLog.group(markGroupId)?.state
    if (state === undefined) return noMark
    const { forgottenBelow, starts, steps } = decode(metapb.StoreRun, state)
    return { forgottenBelow, starts, steps }
  } catch (error) {
    if (isProvenDamage(error) && error.groupId === markGroupId) return noMark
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
