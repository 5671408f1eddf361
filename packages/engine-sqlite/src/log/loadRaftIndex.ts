/**
 * Rebuilds the in-memory index of all groups when `raft.db` is opened. Reads the rows in the order of their appends and
 * replays them, which separates the current entries from replaced and compacted ones. The data of entries is not read here;
 * it is checked when an entry is read.
 */
import {
  damagedFile,
  damagedGroup,
  EngineError,
  groupSum,
  isBytes,
  isSumOfEntryHead,
  isSumOfGroupHead,
  type LogEntry,
  rejoinAdvice
} from "@reefkv/engine"
import type { Database } from "better-sqlite3"
import { prepareRows } from "../file/connection.ts"
import { allGroups, entryHeads } from "../generated/statements.ts"
import { type DeadRun, GroupIndex } from "./GroupIndex.ts"
import type { JournalRecord } from "./journalRecords.ts"

/** Rows read at once. */
const rowsPerStep = 8192

export interface RaftIndex {
  readonly dead: Array<DeadRun>
  readonly nextSeq: number
}

type EntryRow = readonly [
  seq: number,
  groupId: number,
  index: number,
  term: number,
  kind: number,
  sum: number,
  bytes: number
]

type GroupRow = readonly [groupId: number, index: number, term: number, firstSeq: number, sum: number, state: unknown]

/** The groups without their entries. */
export const loadGroups = (db: Database, path: string): Map<number, GroupIndex> => {
  const groups = new Map<number, GroupIndex>()
  for (const [groupId, index, term, firstSeq, sum, state] of prepareRows<GroupRow>(db, allGroups()).all()) {
    const truncated = { index, term }
    if (!isSumOfGroupHead(sum, groupId, truncated, firstSeq)) throw damagedFile("a group's record", path)
    // If the header of the row is corrupt, the state can have any type.
    const group = new GroupIndex(truncated, firstSeq, isBytes(state) ? state : undefined)
    if (groupSum(groupId, truncated, firstSeq, group.state) !== sum)
      group.damage = damagedGroup(groupId, "the state", path)
    groups.set(groupId, group)
  }
  return groups
}

interface EntryInRow {
  readonly seq: number
  readonly groupId: number
  readonly entry: LogEntry
}

/**
 * The entries of these records that are neither replaced nor compacted as of the last record. `groups` must be the
 * state after that record.
 */
export const currentEntries = (
  records: ReadonlyArray<JournalRecord>,
  groups: ReadonlyMap<number, GroupIndex>
): ReadonlyArray<EntryInRow> => {
  const logs = new Map<number, Array<EntryInRow>>()
  for (const record of records) {
    let next = record.seq
    for (const { entries, groupId } of record.change.appends) {
      const group = groups.get(groupId)
      const log = logs.getOrInsert(groupId, [])
      for (const entry of entries) {
        const seq = next++
        if (group === undefined || seq < group.firstSeq) continue
        while (log.length > 0 && log.at(-1)!.entry.index >= entry.index) log.pop()
        if (entry.index > group.truncatedIndex) log.push({ seq, groupId, entry })
      }
    }
  }
  return [...logs.values()].flat()
}

/** Adds the entries in the file to their groups. */
export const loadEntries = (db: Database, path: string, groups: ReadonlyMap<number, GroupIndex>): RaftIndex => {
  let nextSeq = 1
  for (const { firstSeq } of groups.values()) nextSeq = Math.max(nextSeq, firstSeq)
  const dead: Array<DeadRun> = []
  const step = prepareRows<EntryRow>(db, entryHeads())
  let last = 0
  for (;;) {
    const rows = step.all(last, rowsPerStep)
    for (const [seq, groupId, index, term, kind, sum, bytes] of rows) {
      // Group and index of the row may be corrupt too, so the error is for the whole file.
      if (!isSumOfEntryHead(sum, seq, groupId, index, term, kind, bytes))
        throw damagedFile("the position of a log entry", path)
      const group = groups.get(groupId)
      if (group === undefined || seq < group.firstSeq) {
        bury(dead, seq)
        continue
      }
      if (index <= group.truncatedIndex) {
        // This entry is compacted. When it was appended, it replaced all entries from its index on, so the entries
        // loaded so far are obsolete.
        dead.push(...group.tailRuns(index))
        group.truncateTail(group.truncatedIndex + 1)
        bury(dead, seq)
        continue
      }
      if (index > group.lastIndex + 1) {
        throw new EngineError({
          reason: "corrupt",
          message: `group ${groupId} has entry ${index}, but the entries after ${group.lastIndex} are missing; ${rejoinAdvice}`,
          path
        })
      }
      dead.push(...group.tailRuns(index))
      group.truncateTail(index)
      group.push(seq, term, bytes)
    }
    if (rows.length > 0) last = rows[rows.length - 1]![0]
    if (rows.length < rowsPerStep) break
  }
  return { dead, nextSeq: Math.max(nextSeq, last + 1) }
}

const bury = (dead: Array<DeadRun>, seq: number): void => {
  const last = dead[dead.length - 1]
  if (last !== undefined && last[1] === seq - 1) dead[dead.length - 1] = [last[0], seq]
  else dead.push([seq, seq])
}
