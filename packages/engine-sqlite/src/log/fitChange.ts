/**
 * Adjusts journal records so that they can be replayed on groups that do not match their digests. The intact groups can
 * then still start.
 */
import type { GroupAppend, TruncationMark } from "@reefkv/engine"
import type { GroupIndex } from "./GroupIndex.ts"
import type { LogChange } from "./logChange.ts"

/**
 * Adjusts one change for the mismatched groups. Drops compactions that lie outside such a group's log, and resets the
 * group if new entries do not continue its log.
 */
export const fitChange = (
  { appends, destroyed, marks }: LogChange,
  groups: ReadonlyMap<number, GroupIndex>,
  isMismatched: (groupId: number) => boolean
): LogChange => {
  const canCompact = (groupId: number, { index }: TruncationMark): boolean => {
    const group = groups.get(groupId)
    return group !== undefined && index >= group.truncatedIndex && index <= group.lastIndex
  }
  const fit = (append: GroupAppend): GroupAppend => {
    const { entries, groupId, reset } = append
    const first = entries[0]
    if (first === undefined || reset !== undefined || !isMismatched(groupId)) return append
    const { lastIndex = 0, truncatedIndex = 0 } = groups.get(groupId) ?? {}
    const continues = first.index > truncatedIndex && first.index <= lastIndex + 1
    return continues ? append : { ...append, reset: { index: first.index - 1, term: first.term } }
  }
  return {
    marks: marks.filter(([groupId, mark]) => !isMismatched(groupId) || canCompact(groupId, mark)),
    destroyed,
    appends: appends.map(fit)
  }
}
