/**
 * Finds the writes that a stopped store has in its Raft log but has not applied. This is only valid for a store whose
 * regions have no other replicas, because such a store commits every entry of its log. Log entries and region records
 * may be missing, so this code creates no peers, and repeats the rules of apply.ts instead.
 */
import type { KeyRange, LogEntry } from "@reefkv/engine"
import { compareBytes, EMPTY, epochOf, equalBytes, type metapb } from "@reefkv/wire"
import { EntryKind } from "../../raft/types.ts"
import { decodeCommand } from "../codec/commandCodec.ts"
import type { WriteCommand } from "../contract/Router.ts"
import { markGroupId } from "../disk/mark.ts"
import {
  decodeApplyState,
  decodeRegionState,
  initialLogIndex,
  parseRegionKey,
  type RegionState
} from "../disk/records.ts"

type LogFinding =
  | { readonly type: "entry"; readonly groupId: number; readonly entry: LogEntry }
  | { readonly type: "truncated" | "reached"; readonly groupId: number; readonly index: number }
  | { readonly type: "gap" }

interface Group {
  state?: RegionState
  applied?: number
  truncated: number
  /** The log had entries up to this index. */
  reached: number
  /**
   * The number of gaps in the log files before the group's last entry. If such a gap has swallowed entries of this
   * group, their indexes are missing from `entries`. A later gap cannot be detected in that way.
   */
  gapsBefore: number
  readonly entries: Map<number, LogEntry>
}

export interface Replay {
  readonly writes: ReadonlyArray<WriteCommand>
  /** The key ranges of the regions for which writes may be missing. */
  readonly incomplete: ReadonlyArray<KeyRange>
  /** True if the records list other replicas, or if their regions do not cover all keys. */
  readonly needsOtherStores: boolean
}

const raisesVersion = new Set(["split", "prepareMerge", "commitMerge", "abortMerge", "rollbackMerge"])

const isAlone = (regions: ReadonlyArray<metapb.Region>): boolean =>
  regions.length > 0 &&
  regions
    .toSorted((a, b) => compareBytes(a.startKey, b.startKey))
    .every(
      ({ peers, startKey }, i, all) =>
        peers.length === 1 && equalBytes(startKey, all.at(i - 1)!.endKey) && (i > 0 || startKey.length === 0)
    )

/**
 * Returns the unapplied writes in the order in which to replay them. `records` are the rows of the raft column family.
 * `wasClosed` is true if the store was closed cleanly, and so has applied every write that it acknowledged.
 */
export const replayAlone = (
  records: Iterable<readonly [key: Uint8Array, value: Uint8Array]>,
  log: Iterable<LogFinding>,
  wasClosed: boolean
): Replay => {
  const groups = new Map<number, Group>()
  const groupOf = (id: number): Group =>
    groups.getOrInsertComputed(id, () => ({ truncated: 0, reached: 0, gapsBefore: 0, entries: new Map() }))
  for (const [key, value] of records) {
    const { regionId = 0, tail } = parseRegionKey(key) ?? {}
    if (tail === "state") groupOf(regionId).state = decodeRegionState(regionId, value)
    if (tail === "apply") groupOf(regionId).applied = decodeApplyState(regionId, value).appliedIndex
  }
  const isDone = ({ applied, state }: Group) => state?.kind === "Tombstone" || (wasClosed && applied === undefined)
  let gaps = 0
  for (const found of log) {
    if (found.type === "gap") gaps++
    if (found.type === "gap" || found.groupId === markGroupId) continue
    const group = groupOf(found.groupId)
    if (found.type !== "entry") group[found.type] = Math.max(group[found.type], found.index)
    else {
      group.gapsBefore = gaps
      if (!isDone(group) && found.entry.index > (group.applied ?? 0)) group.entries.set(found.entry.index, found.entry)
    }
  }
  const accepted: Array<{ readonly version: number; readonly commands: ReadonlyArray<WriteCommand> }> = []
  const incomplete: Array<KeyRange> = groups.size === 0 && !wasClosed ? [{ start: EMPTY, end: EMPTY }] : []
  for (const group of [...groups.values()].filter((one) => !isDone(one))) {
    const { applied = initialLogIndex, gapsBefore, reached, state, truncated } = group
    const entries = [...group.entries.values()].sort((a, b) => a.index - b.index)
    const isWhole = applied + entries.length >= Math.max(truncated, reached, entries.at(-1)?.index ?? 0)
    if (!isWhole || (gapsBefore < gaps && !wasClosed)) {
      incomplete.push({ start: state?.region.startKey ?? EMPTY, end: state?.region.endKey ?? EMPTY })
    }
    let versionMin = state === undefined ? 0 : epochOf(state.region).version
    for (const { data, index, kind } of entries) {
      // A truncated entry was applied. Replaying it without all later entries would restore an old value.
      if (kind !== EntryKind.normal || (!isWhole && index <= truncated)) continue
      const command = decodeCommand(data)
      if (command.type === "empty" || command.header.epoch.version < versionMin) continue
      const { version } = command.header.epoch
      if (command.type === "write") accepted.push({ version, commands: command.commands })
      else if (raisesVersion.has(command.admin.type)) versionMin = version + 1
    }
  }
  // Sorting by version keeps each key's writes in order: a key only moves to a region with a higher version.
  const writes = accepted.sort((a, b) => a.version - b.version).flatMap(({ commands }) => commands)
  const regions = [...groups.values()].flatMap(({ state }) => (state?.kind === "Normal" ? state.region : []))
  return { writes, incomplete, needsOtherStores: !isAlone(regions) }
}
