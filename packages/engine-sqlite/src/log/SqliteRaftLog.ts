/**
 * Implements the RaftLog with a journal and one SQLite file, `raft.db`. An append takes one journal record and one
 * sync, for any number of groups. Most entries are compacted before their journal file is reused; `LogFlush` moves the
 * remaining entries to `raft.db`.
 *
 * The sync of a large append does not block the calling thread, so the store receives requests meanwhile. `group`,
 * `entries` and `term` return an entry before it is durable: a caller must not acknowledge an entry before its append
 * has returned.
 *
 * Each entry has a row number, whether it is in `raft.db` or still in the journal. `GroupIndex` keeps the row numbers
 * in memory, so the table needs no SQL index. Compactions are written with the next append; a crash before that append
 * undoes them, which the RaftLog interface allows. After a failed sync the log refuses further writes with reason "io".
 */

import { isShortage } from "@reefkv/base"
import {
  assertAppend,
  assertCompactable,
  assertKept,
  closedError,
  damagedFile,
  type EngineError,
  type GroupAppend,
  type LogEntry,
  onVolume,
  type RaftLogService,
  type Reclaim,
  type Syncing,
  type TruncationMark
} from "@reefkv/engine"
import { Effect } from "effect"
import { defaults, mayBlock, type SqliteOptions } from "../contract/options.ts"
import { capacityOf, sizeOf } from "../file/fileSpace.ts"
import { toEngineError } from "../file/sqliteError.ts"
import { isSyncFailure } from "../file/WriteAheadLog.ts"
import { filePath, raftRole } from "../info/storeFile.ts"
import { removeJournal } from "../journal/JournalFiles.ts"
import { JournalMark } from "../journal/JournalMark.ts"
import { FileWorker } from "../worker/FileWorker.ts"
import { EntryCache } from "./EntryCache.ts"
import { fitChange } from "./fitChange.ts"
import { GroupIndex } from "./GroupIndex.ts"
import type { JournalRecord } from "./journalRecords.ts"
import { LogFlush } from "./LogFlush.ts"
import { LogJournal } from "./LogJournal.ts"
import { LogReclaimer } from "./LogReclaimer.ts"
import { LogWorker } from "./LogWorker.ts"
import type { LogChange } from "./logChange.ts"
import { RaftFile } from "./RaftFile.ts"

export interface SqliteRaftLogHandle extends RaftLogService, Syncing {
  /** One step of reclaiming disk space. */
  readonly reclaim: Reclaim
  /** Writes everything to `raft.db`, waits for the worker and closes the files. A second close does nothing. */
  readonly close: Effect.Effect<void>
}

/**
 * An append of at most this many entries may be synced on the calling thread. A larger append suggests that further
 * requests are arriving, so it is synced on the pool while this thread receives them.
 */
const smallAppendEntries = 4
const nothing = { marks: [], destroyed: [], appends: [] } as const

/**
 * Opens `raft.db` in a directory whose lock the caller holds. `records` are the records recovered from its journal.
 * Throws EngineError.
 */
export const openSqliteRaftLog = (
  options: SqliteOptions,
  records: ReadonlyArray<JournalRecord>
): SqliteRaftLogHandle => {
  const path = filePath(options.directory, raftRole)
  try {
    return new SqliteRaftLogState(path, options, records).service()
  } catch (cause) {
    throw toEngineError(cause, "opening raft.db", path)
  }
}

class SqliteRaftLogState {
  private readonly path: string
  readonly groups: Map<number, GroupIndex>
  /** The row number of the next appended entry. */
  nextSeq: number
  private readonly file: RaftFile
  private readonly journal: LogJournal
  private readonly mark: JournalMark
  private readonly worker: LogWorker
  private readonly makeWorker: () => FileWorker
  private readonly flush: LogFlush
  private readonly reclaimer: LogReclaimer
  private readonly reclaimAtCloseMs: number
  /** Compactions that are not in the journal yet. */
  private marks = new Map<number, TruncationMark>()
  private readonly cache: EntryCache
  private closed = false
  private readonly syncsOnThread: boolean
  private readonly mayBlock: boolean
  private isMarked = false
  /** The bytes appended since the last call of `flush.step`. */
  private unsteppedBytes = 0

  constructor(path: string, options: SqliteOptions, records: ReadonlyArray<JournalRecord>) {
    this.path = path
    this.cache = new EntryCache(options.entryCacheBytes ?? defaults.entryCacheBytes)
    this.syncsOnThread = options.syncThread ?? defaults.syncThread
    this.mayBlock = mayBlock(options)
    const journalBytes = options.logJournalBytes ?? onVolume(capacityOf(path), defaults.logJournalBytes)
    const file = new RaftFile(path, options)
    this.file = file
    try {
      const unmoved = file.last - file.lastMoved
      this.groups = file.load(records.slice(0, unmoved))
      this.nextSeq = file.nextSeq
      if (records.length > 0) this.recover(records.slice(unmoved))
      this.mark = new JournalMark({
        path,
        connection: () => file.db,
        contained: () => file.lastMoved,
        // The checkpoint for the first mark may always block, because the store is still starting then.
        mayCheckpointHere: () => this.mayBlock || !this.isMarked,
        checkpointLater: () =>
          this.worker.checkpoint((failure) => failure && this.flush.errorOf(failure, "syncing raft.db"))
      })
      this.journal = new LogJournal({
        path,
        pairId: file.pairId,
        last: file.last,
        // Do not preallocate in tests on simulated time, where the file's length must show where each append ends.
        keepsSpace: this.syncsOnThread
      })
    } catch (cause) {
      file.close({ checkpoint: false })
      throw cause
    }
    const hasWorker = options.checkpointWorker ?? defaults.checkpointWorker
    this.makeWorker = () => new FileWorker(path, file.db, hasWorker, undefined, undefined, options.onThreadLost)
    this.worker = new LogWorker(path, this.makeWorker(), hasWorker && this.syncsOnThread, this.mayBlock)
    this.flush = new LogFlush(this, file, this.journal, this.worker, journalBytes)
    this.reclaimer = new LogReclaimer({
      file,
      journal: this.journal,
      flush: this.flush,
      worker: this.worker,
      mayBlock: this.mayBlock
    })
    this.reclaimAtCloseMs = options.reclaimAtCloseMs ?? 0
  }

  service(): SqliteRaftLogHandle {
    return {
      append: (groups) => Effect.suspend(() => this.flush.admit(() => this.append(groups))),
      compact: (groups) => Effect.suspend(() => this.compact(groups)),
      destroy: (groupIds) => Effect.suspend(() => this.flush.admit(() => this.destroy(groupIds))),
      group: (groupId) => {
        this.checkRead()
        return this.groups.get(groupId)?.log()
      },
      groups: () => {
        this.checkRead()
        return [...this.groups.keys()].sort((a, b) => a - b)
      },
      entries: (groupId, from, to, maxBytes) => this.entries(groupId, from, to, maxBytes),
      term: (groupId, index) => {
        this.checkRead()
        return this.groups.get(groupId)?.term(index)
      },
      mismatches: () => [...this.file.digests.mismatches.values()],
      stats: () => this.stats(),
      reclaim: Effect.suspend(() => (this.writeRefusal() === undefined ? this.reclaimer.step : Effect.succeed("idle"))),
      syncFailure: () => this.journal.failed ?? this.flush.syncFailure,
      close: Effect.suspend(() => this.close())
    }
  }

  /** After a crash: writes the records after `file.last` to `raft.db`, which then needs no journal. */
  private recover(records: ReadonlyArray<JournalRecord>): void {
    const { file, groups } = this
    const { mismatches } = file.digests
    const changed = new Set<number>()
    // The row numbers are assigned again. They equal those in the records, unless rows at the end of the file have been
    // deleted.
    const again = records.map((record) => {
      const seq = this.nextSeq
      const change =
        mismatches.size === 0 ? record.change : fitChange(record.change, groups, (id) => mismatches.has(id))
      this.note(change, (groupId) => changed.add(groupId))
      return { ...record, change, seq }
    })
    const last = file.last + records.length
    file.write(again, groups, { changed, last, lastMoved: last, nextSeq: this.nextSeq })
    file.sync()
  }

  private checkRead(): void {
    if (this.closed) throw closedError("raft log", this.path)
  }
  private writeRefusal(): EngineError | undefined {
    return this.closed ? closedError("raft log", this.path) : (this.journal.failed ?? this.flush.refusal())
  }

  private append(appends: ReadonlyArray<GroupAppend>): Effect.Effect<void, EngineError> {
    const refusal = this.writeRefusal()
    if (refusal !== undefined) return Effect.fail(refusal)
    assertAppend(appends, (groupId) => this.groups.get(groupId))
    const error = this.write({ ...nothing, appends })
    if (error !== undefined) return Effect.fail(error)
    let entries = 0
    for (let i = 0; i < appends.length; i++) entries += appends[i]!.entries.length
    if (!this.syncsOnThread) return this.sync("syncHere")
    return this.sync(this.mayBlock && entries <= smallAppendEntries ? "syncSmall" : "sync")
  }

  private destroy(groupIds: ReadonlyArray<number>): Effect.Effect<void, EngineError> {
    const refusal = this.writeRefusal()
    if (refusal !== undefined) return Effect.fail(refusal)
    // If only a group's digest is left, create the group before destroying it, because older releases cannot replay the
    // destruction of an unknown group.
    const appends = groupIds
      .filter((groupId) => this.file.digests.mismatches.has(groupId) && !this.groups.has(groupId))
      .map((groupId) => ({ groupId, entries: [] }))
    const error =
      (appends.length > 0 ? this.write({ ...nothing, appends }) : undefined) ??
      this.write({ ...nothing, destroyed: groupIds.filter((groupId) => this.groups.has(groupId)) })
    if (error !== undefined) return Effect.fail(error)
    return this.sync(this.syncsOnThread ? "sync" : "syncHere")
  }

  private sync(how: Parameters<LogJournal["sync"]>[0]): Effect.Effect<void, EngineError> {
    const { appended } = this.journal
    const synced = this.mayBlock ? this.journal.sync(how) : Effect.map(this.journal.sync(how), this.stepAfterSync)
    if (!this.mark.isDue(appended)) return synced
    const mark = Effect.try({
      try: () => {
        if (this.closed || this.flush.syncFailure !== undefined || this.worker.holdsFile) return
        this.mark.update(appended)
        if (!this.mayBlock && !this.isMarked) this.prepareCommits()
        this.isMarked = true
      },
      catch: (cause) => this.flush.errorOf(cause, "syncing raft.db")
    })
    return Effect.andThen(synced, mark)
  }

  /**
   * Ensures that the next commit to `raft.db` does not sync on this thread. If no write is pending, the restart of the
   * write-ahead log is deferred, because most stores write nothing to `raft.db` until the journal switches files.
   */
  private prepareCommits(): void {
    try {
      this.file.syncWalName()
    } catch (cause) {
      // The append is durable, so a shortage of descriptors must not fail it. The next commit then syncs by itself.
      if (isSyncFailure(cause) || !isShortage(cause)) throw cause
      return
    }
    if (this.reclaimer.hasFileWork || this.flush.neededOfOlder() !== undefined) this.file.restartWal()
    else this.worker.restarter = this.makeWorker
  }

  /**
   * Runs a flush step after the journal's sync. A step may need the journal to be durable, so before the sync it would
   * have to sync on this thread.
   */
  private readonly stepAfterSync = (): void => {
    if (!this.closed) this.flush.step(this.unsteppedBytes)
    this.unsteppedBytes = 0
  }

  private compact(
    groups: ReadonlyArray<{ readonly groupId: number; readonly mark: TruncationMark }>
  ): Effect.Effect<void, EngineError> {
    const refusal = this.writeRefusal()
    if (refusal !== undefined) return Effect.fail(refusal)
    for (const { groupId, mark } of groups) {
      const group = this.groups.get(groupId)
      assertCompactable(groupId, group, mark, group?.term(mark.index))
    }
    for (const { groupId, mark } of groups) {
      this.noteMark(groupId, mark)
      this.marks.set(groupId, mark)
      this.flush.onChange(groupId)
    }
    return Effect.void
  }

  /** Appends a change to the journal, together with the pending compactions. If that fails, nothing changes. */
  private write(change: LogChange): EngineError | undefined {
    const before = this.journal.length
    try {
      this.journal.append(this.marks.size === 0 ? change : { ...change, marks: [...this.marks] }, this.nextSeq)
    } catch (cause) {
      return toEngineError(cause, "appending to the raft log", this.path)
    }
    const bytes = this.journal.length - before
    if (this.marks.size > 0) this.marks = new Map()
    this.note(change, (groupId) => this.flush.onChange(groupId))
    for (const { entries, groupId } of change.appends)
      if (entries.length > 0) this.cache.add(this.groups.get(groupId)!, entries)
    if (this.mayBlock) this.flush.step(bytes)
    else this.unsteppedBytes += bytes
    return undefined
  }

  /** Updates the index with a change that is in the journal. */
  private note({ appends, destroyed, marks }: LogChange, onChange: (groupId: number) => void): void {
    for (const [groupId, mark] of marks) {
      this.noteMark(groupId, mark)
      onChange(groupId)
    }
    for (const groupId of destroyed) {
      this.noteDestroyed(groupId)
      onChange(groupId)
    }
    for (let i = 0; i < appends.length; i++) {
      this.noteAppend(appends[i]!)
      onChange(appends[i]!.groupId)
    }
  }

  private noteMark(groupId: number, mark: TruncationMark): void {
    const { dead, uncached } = this.groups.get(groupId)!.compact(mark)
    this.cache.onRemoved(uncached)
    this.file.bury(dead, "compacted")
  }

  private noteDestroyed(groupId: number): void {
    this.file.digests.mismatches.delete(groupId)
    const group = this.groups.get(groupId)
    // The file may have lost a group that the journal destroys.
    if (group === undefined) return
    this.file.bury(group.tailRuns(0), "compacted")
    this.cache.onRemoved(group.truncateTail(group.truncatedIndex + 1))
    this.groups.delete(groupId)
  }

  private noteAppend({ entries, groupId, reset, state }: GroupAppend): void {
    let group = this.groups.get(groupId)
    if (group === undefined) {
      group = new GroupIndex(reset ?? { index: 0, term: 0 }, this.nextSeq, undefined)
      this.groups.set(groupId, group)
    } else if (reset !== undefined) {
      this.file.bury(group.tailRuns(0), "compacted")
      this.cache.onRemoved(group.truncateTail(group.truncatedIndex + 1))
      group.truncated = reset
      group.firstSeq = this.nextSeq
    }
    if (state !== undefined) {
      group.state = new Uint8Array(state)
      group.damage = undefined
    }
    if (entries.length === 0) return
    const first = entries[0]!.index
    if (first <= group.lastIndex) {
      this.file.bury(group.tailRuns(first), "replaced")
      this.cache.onRemoved(group.truncateTail(first))
    }
    for (const { data, term } of entries) group.push(this.nextSeq++, term, data.length)
  }

  private entries(groupId: number, from: number, to: number, maxBytes: number): Array<LogEntry> {
    this.checkRead()
    const group = this.groups.get(groupId)
    assertKept(groupId, group, from, to)
    const end = group!.cut(from, to, maxBytes)
    const found: Array<LogEntry> = []
    try {
      for (let index = from; index < end;) {
        const cached = group!.cached(index)
        if (cached !== undefined) {
          found.push(cached)
          index++
        } else if (group!.seq(index) < this.file.nextSeq) {
          index = this.file.read(groupId, group!, index, end, found)
        } else {
          index = this.readJournal(groupId, group!, index, end, found)
        }
      }
    } catch (cause) {
      throw toEngineError(cause, "reading the raft log", this.path)
    }
    return found
  }

  /** Reads the entries from `index` on that are in one record of the journal, up to `end`; returns the next index. */
  private readJournal(groupId: number, group: GroupIndex, index: number, end: number, into: Array<LogEntry>): number {
    const first = index
    const record = this.journal.recordOf(group.seq(first))
    let { seq } = record
    for (const { entries, groupId: owner } of record.change.appends) {
      if (owner !== groupId) {
        seq += entries.length
        continue
      }
      for (const entry of entries) {
        if (index < end && entry.index === index && group.has(index, seq) && !group.isCached(index)) {
          into.push(entry)
          index++
        }
        seq++
      }
    }
    if (index === first)
      throw damagedFile(`the log's journal (entry ${index} of group ${groupId} is missing)`, this.path)
    return index
  }

  private stats() {
    this.checkRead()
    let entries = 0
    for (const group of this.groups.values()) entries += group.count
    const sizeBytes = sizeOf(this.path) + sizeOf(`${this.path}-wal`) + this.journal.sizeBytes
    const { reclaimableBytes, reclaimedBytes } = this.reclaimer
    return { sizeBytes, entries, groups: this.groups.size, reclaimableBytes, reclaimedBytes }
  }

  private close(): Effect.Effect<void> {
    if (this.closed) return Effect.void
    this.closed = true
    return Effect.callback<void>((resume) => {
      this.flush.close()
      this.reclaimer.close()
      this.worker.close(() => {
        const isMoved = this.journal.failed === undefined && this.succeeds(() => this.flush.moveAll())
        if (isMoved) this.succeeds(() => this.reclaimer.finish(this.reclaimAtCloseMs))
        this.journal.close(() => {
          const checkpoint = isMoved && this.flush.syncFailure === undefined
          if (this.succeeds(() => this.file.close({ checkpoint })) && checkpoint) removeJournal(this.path)
          resume(Effect.void)
        })
      })
    })
  }

  /**
   * Runs one step of the close, and returns false if it throws. No data is lost if `raft.db` cannot be written, because
   * the journal is kept. The close therefore continues, and only a failed sync is recorded.
   */
  private succeeds(step: () => void): boolean {
    try {
      step()
      return true
    } catch (cause) {
      if (isSyncFailure(cause)) this.flush.errorOf(cause, "closing raft.db")
      return false
    }
  }
}
