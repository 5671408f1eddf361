/**
 * Reads and writes the tables of `raft.db`. One table has the entries of all groups in append order, and another has
 * the state of each group. `LogFlush` adds entries in several transactions. The entries become valid with the last
 * transaction, which also writes the groups. After a crash before that transaction, they are deleted when the file is
 * opened. The groups can be newer than the entries; the journal then has the remaining entries, and `load` adds them.
 *
 * The rows of obsolete entries are deleted at two different times:
 *
 * - Replaced entries are deleted in the transaction that writes the groups. If they stayed longer, they could be
 *   mistaken for current entries once their replacements are compacted.
 * - All other rows are deleted afterwards, a few at a time. This is safe because the group's truncation mark identifies
 *   them as compacted.
 */

import {
  damagedFile,
  damagedGroup,
  entrySum,
  type GroupAppend,
  groupSum,
  isBytes,
  isSumOfEntryHead,
  type LogEntry
} from "@reefkv/engine"
import type { Database } from "better-sqlite3"
import { defaults, type SqliteOptions } from "../contract/options.ts"
import { countedTransaction } from "../file/commitCounter.ts"
import { prepareRows, type RowStatement } from "../file/connection.ts"
import { OpenFile } from "../file/OpenFile.ts"
import { restartWal } from "../file/WriteAheadLog.ts"
import { deleteEntries, deleteGroup, insertEntry, readEntries, replaceGroup, setInfo } from "../generated/statements.ts"
import { readInfo } from "../info/readInfo.ts"
import { raftRole } from "../info/storeFile.ts"
import type { DeadRun, GroupIndex } from "./GroupIndex.ts"
import type { JournalRecord } from "./journalRecords.ts"
import { LogDigests } from "./LogDigests.ts"
import { currentEntries, loadEntries, loadGroups } from "./loadRaftIndex.ts"

type EntryRow = readonly [seq: number, term: number, kind: number, sum: number, data: Uint8Array]

const prepareWrites = (db: Database) => ({
  insertEntry: db.prepare<[number, number, number, number, number, number, Uint8Array]>(insertEntry()),
  replaceGroup: db.prepare<[number, number, number, number, number, Uint8Array | null]>(replaceGroup()),
  deleteGroup: db.prepare<[number]>(deleteGroup()),
  deleteRows: db.prepare<[number, number]>(deleteEntries()),
  setInfo: db.prepare<[string, string]>(setInfo())
})
type Writes = ReturnType<typeof prepareWrites>

/**
 * What the last transaction of a move writes: the ids of the changed groups, and the new values of the `RaftFile`
 * fields of the same names.
 */
export interface MoveEnd {
  readonly changed: ReadonlySet<number>
  readonly last: number
  readonly lastMoved: number
  readonly nextSeq: number
}

export class RaftFile {
  readonly path: string
  readonly db: Database
  readonly pairId: string
  readonly digests: LogDigests
  private writes: Writes | undefined
  private readRows: RowStatement<EntryRow> | undefined
  private readonly opened: OpenFile
  /** The groups in the file are as they were after the journal record with this number. */
  last: number
  /** The number of the last record whose entries the file has; at most `last`. */
  lastMoved: number
  /** The first row number that has not been moved to the file yet. */
  nextSeq = 1
  /** Counts the inserted rows. Most steps of a move insert none, and must then write no page. */
  private inserted = 0
  /** The `next_seq` that `store_info` lacks, in a new file or one of release 0.1. It is saved with the first rows. */
  private unsavedNextSeq: number | undefined
  private replaced: Array<DeadRun> = []
  /** The rows of compacted entries. They can be deleted once their groups' truncation marks are in the file. */
  private compacted: Array<DeadRun> = []
  private dead: Array<DeadRun> = []

  constructor(path: string, options: SqliteOptions) {
    this.path = path
    this.opened = new OpenFile(path, raftRole, options.raftCacheBytes ?? defaults.raftCacheBytes)
    const { db } = this.opened
    this.db = db
    this.digests = new LogDigests(db, path)
    try {
      const { pairId = "", progress } = readInfo(db)
      this.pairId = pairId
      this.last = progress.lastRecord
      this.lastMoved = progress.lastMoved
    } catch (cause) {
      this.close({ checkpoint: false })
      throw cause
    }
  }

  /**
   * The write statements. They are prepared at first use, because a new store writes only to its journal for a long
   * time.
   */
  private get statements(): Writes {
    this.writes ??= prepareWrites(this.db)
    return this.writes
  }

  /**
   * Loads the groups as of record `last`. `unmoved` must be the journal's records after `lastMoved`, up to and
   * including `last`.
   */
  load(unmoved: ReadonlyArray<JournalRecord>): Map<number, GroupIndex> {
    const groups = loadGroups(this.db, this.path)
    const { nextSeq } = readInfo(this.db).progress
    if (nextSeq !== undefined) {
      const deleteRows = this.db.prepare(deleteEntries())
      countedTransaction(this.db, () => deleteRows.run(nextSeq, Number.MAX_SAFE_INTEGER).changes > 0)
    }
    // Insert the entries that are only in the journal. `next_seq` is not updated, so after another crash these rows are
    // deleted and inserted again.
    if (unmoved.length > 0) {
      this.transaction(() => {
        for (const { entry, groupId, seq } of currentEntries(unmoved, groups)) this.insert(seq, groupId, entry)
      })
    }
    const index = loadEntries(this.db, this.path, groups)
    this.digests.compare(groups)
    this.dead = index.dead
    this.nextSeq = Math.max(index.nextSeq, nextSeq ?? 0)
    if (nextSeq === undefined) this.unsavedNextSeq = this.nextSeq
    return groups
  }

  /**
   * Writes, in one transaction, the entries of `records` that are neither replaced nor compacted. If `end` is given,
   * also writes the changed groups. If `write` throws, the file is unchanged.
   */
  write(records: ReadonlyArray<JournalRecord>, groups: ReadonlyMap<number, GroupIndex>, end?: MoveEnd): void {
    let { nextSeq } = this
    const { inserted, unsavedNextSeq } = this
    const hasWritten = () => end !== undefined || this.inserted > inserted
    this.transaction(() => {
      for (const { change, seq } of records) nextSeq = this.insertNeeded(change.appends, seq, groups)
      if (!hasWritten()) return false
      // Without `next_seq`, the rows of an interrupted move would count as entries.
      if (unsavedNextSeq !== undefined) this.statements.setInfo.run("next_seq", String(unsavedNextSeq))
      if (end === undefined) return true
      for (const groupId of end.changed) this.writeGroup(groupId, groups.get(groupId))
      for (const [from, to] of this.replaced) this.statements.deleteRows.run(from, to)
      this.statements.setInfo.run("last_record", String(end.last))
      this.statements.setInfo.run("unmoved_records", String(end.last - end.lastMoved))
      this.statements.setInfo.run("next_seq", String(end.nextSeq))
      this.digests.write(groups, end.changed, [end.last, end.lastMoved, end.nextSeq])
      return true
    })
    if (hasWritten()) this.unsavedNextSeq = undefined
    this.nextSeq = end?.nextSeq ?? nextSeq
    if (end === undefined) return
    this.digests.onCommitted()
    this.last = end.last
    this.lastMoved = end.lastMoved
    this.replaced = []
    for (const run of this.compacted) this.dead.push(run)
    this.compacted = []
  }

  /** See `countedTransaction`. */
  private transaction(write: () => unknown): void {
    this.opened.wal.open()
    countedTransaction(this.db, write)
  }

  /** Numbers the entries from row `seq` on, inserts those that are still needed, and returns the next row number. */
  private insertNeeded(
    appends: ReadonlyArray<GroupAppend>,
    seq: number,
    groups: ReadonlyMap<number, GroupIndex>
  ): number {
    for (const { entries, groupId } of appends) {
      const group = groups.get(groupId)
      for (const entry of entries) {
        if (group?.has(entry.index, seq)) this.insert(seq, groupId, entry)
        seq++
      }
    }
    return seq
  }

  private insert(seq: number, groupId: number, entry: LogEntry): void {
    const { data, index, kind, term } = entry
    this.statements.insertEntry.run(seq, groupId, index, term, kind, entrySum(seq, groupId, entry), data)
    this.inserted++
  }

  /** Writes a group without its entries, or deletes it. */
  private writeGroup(groupId: number, group: GroupIndex | undefined): void {
    if (group === undefined) {
      this.statements.deleteGroup.run(groupId)
      return
    }
    const { damage, firstSeq, state, truncated } = group
    const sum = groupSum(groupId, truncated, firstSeq, state)
    // Store a wrong checksum on purpose if the state is corrupt, so that the state does not look valid afterwards.
    const written = damage === undefined ? sum : sum + 1 - 2 * (sum % 2)
    this.statements.replaceGroup.run(groupId, truncated.index, truncated.term, firstSeq, written, state ?? null)
  }

  /** Queues obsolete rows for deletion. */
  bury(runs: ReadonlyArray<DeadRun>, why: "replaced" | "compacted"): void {
    const list = why === "replaced" ? this.replaced : this.compacted
    for (const [from, to] of runs) if (from < this.nextSeq) list.push([from, Math.min(to, this.nextSeq - 1)])
  }

  get hasCompactedRows(): boolean {
    return this.compacted.length > 0
  }
  get hasDeadRows(): boolean {
    return this.dead.length > 0
  }

  /** Deletes up to `rows` dead rows in a separate transaction. Each run is deleted from its end (see `tailRuns`). */
  deleteDead(rows: number): void {
    if (this.dead.length === 0) return
    const runs: Array<DeadRun> = []
    let left = rows
    let rest: DeadRun | undefined
    for (let i = 0; left > 0 && i < this.dead.length; i++) {
      const [from, to] = this.dead[i]!
      const count = Math.min(left, to - from + 1)
      runs.push([to - count + 1, to])
      if (count <= to - from) rest = [from, to - count]
      left -= count
    }
    this.transaction(() => {
      for (const [from, to] of runs) this.statements.deleteRows.run(from, to)
    })
    this.dead.splice(0, runs.length, ...(rest === undefined ? [] : [rest]))
  }

  /** Reads the entries from `index` on that are in consecutive rows, up to `end`; returns the next index. */
  read(groupId: number, group: GroupIndex, index: number, end: number, into: Array<LogEntry>): number {
    const first = group.seq(index)
    let count = 1
    while (index + count < end && group.seq(index + count) === first + count && !group.isCached(index + count)) count++
    this.readRows ??= prepareRows(this.db, readEntries())
    const rows = this.readRows.all(first, Math.min(first + count, this.nextSeq) - 1)
    if (rows.length !== Math.min(count, this.nextSeq - first)) {
      throw damagedFile(`the raft log (${count} entries expected, ${rows.length} found)`, this.path)
    }
    for (const [seq, term, entryKind, sum, data] of rows) {
      const entry = { index, term, kind: entryKind, data }
      if (!isBytes(data)) throw damagedGroup(groupId, `entry ${index}`, this.path)
      if (entrySum(seq, groupId, entry) !== sum || term !== group.term(index)) {
        // Check whether the row's header is intact. If it is not, the row may belong to any entry, so the error is for
        // the whole file.
        if (!isSumOfEntryHead(sum, seq, groupId, index, term, entryKind, data.length)) {
          throw damagedFile(`the position of entry ${index} of group ${groupId}`, this.path)
        }
        throw damagedGroup(groupId, `entry ${index}`, this.path)
      }
      into.push(entry)
      index++
    }
    return index
  }

  /** Does the syncs that the next commit would otherwise do. */
  restartWal(): void {
    this.syncWalName()
    restartWal(this.db)
  }

  syncWalName(): void {
    this.opened.wal.open()
  }

  /** Makes all commits durable, on the calling thread. */
  sync(): void {
    this.opened.wal.sync()
  }

  close(options: { readonly checkpoint: boolean }): void {
    this.opened.close(options)
  }
}
