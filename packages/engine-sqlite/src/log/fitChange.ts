/** Lets the journal be replayed on groups that do not match their digests, so that the other groups can still start. */
import type { GroupAppend, TruncationMark } from "@reefkv/engine"
import type { GroupIndex } from "./GroupIndex.ts"
import type { LogChange } from "./logChange.ts"

/** Leaves out what does not apply to an outdated group, and resets such a group if new entries do not continue its log. */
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
