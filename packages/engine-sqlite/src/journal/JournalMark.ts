/**
 * Records in a SQLite file that its store is open, so that missing journals are not mistaken for a clean shutdown.
 *
 * The mark is the number of a journal record, and is written only after that record is durable. The mark is in effect
 * only while the SQLite file does not contain the record. Every release removes a record from its journal only after it
 * has moved the record into the file. The mark therefore never has to be cleared. It stays correct after a crash, and
 * after the store was opened by an older release that ignores the mark.
 *
 * A new mark is written at the first sync of each journal file, so that the loss of either file is noticed. If the
 * previous mark was no longer in effect, a checkpoint follows, because users may copy a database without its
 * write-ahead log. After a start, the mark and its checkpoint take three syncs, and leave the write-ahead log empty.
 */

import { closeSync } from "node:fs"
import { openForSync, syncData } from "@reefkv/base"
import Database from "better-sqlite3"
import { busyTimeoutMs } from "../contract/options.ts"
import { countedTransaction, counterName } from "../file/commitCounter.ts"
import { sizeOf, spaceLimits } from "../file/fileSpace.ts"
import { isSqliteOrFileError } from "../file/sqliteError.ts"
import { checkpointFully, isSyncFailure } from "../file/WriteAheadLog.ts"
import { deleteInfo, setInfo } from "../generated/statements.ts"
import { markName } from "../info/neededRecord.ts"
import { readInfo } from "../info/readInfo.ts"

/** The part of a journal that a sync has made durable. */
export interface DurableRecords {
  readonly last: number
  /** The number of the first record in the journal file that contains record `last`. */
  readonly firstOfFile: number
}

export interface MarkedFile {
  readonly path: string
  /** The calling thread's connection, outside of any transaction. */
  readonly connection: () => Database.Database
  /** The last record that the file contains. */
  readonly contained: () => number
  readonly mayCheckpointHere: () => boolean
  /** Starts a checkpoint on the worker thread. */
  readonly checkpointLater: () => void
}

export class JournalMark {
  private readonly file: MarkedFile
  /** The last mark known to this object. The file may already contain a later mark. */
  private marked = 0
  private needsCheckpoint = false

  constructor(file: MarkedFile) {
    this.file = file
  }

  /** Discards the cached mark, so that the next `update` reads it from the file. */
  forget(): void {
    this.marked = 0
  }

  /** Returns true if a checkpoint was due. The caller must then run the checkpoint. */
  handOverCheckpoint(): boolean {
    const wasDue = this.needsCheckpoint
    this.needsCheckpoint = false
    return wasDue
  }

  /** Reads the mark, which another connection may have written. */
  refresh(): void {
    try {
      this.marked = readInfo(this.file.connection()).progress.neededRecord
    } catch (cause) {
      // Ignore SQLite and file errors, as `update` does: the mark then stays due, and is written later.
      if (!isSqliteOrFileError(cause)) throw cause
    }
  }

  /** True if `update` has anything to do. */
  isDue(durable: DurableRecords): boolean {
    return this.needsCheckpoint || this.isOutdated(durable)
  }

  private isOutdated({ firstOfFile, last }: DurableRecords): boolean {
    const first = Math.max(firstOfFile, this.file.contained() + 1)
    return this.marked < first && first <= last
  }

  /**
   * Writes a new mark if one is due. Call it after each sync of the journal. Throws only if a sync fails. The records
   * are safe without the mark, so if the disk is full or another connection is writing, the mark stays due and the next
   * call retries.
   */
  update(durable: DurableRecords): void {
    if (!this.isDue(durable)) return
    const db = this.file.connection()
    const wal = `${this.file.path}-wal`
    let unsyncedWal: number | undefined
    db.pragma("busy_timeout = 0")
    try {
      this.marked = readInfo(db).progress.neededRecord
      if (this.isOutdated(durable)) {
        const isFirst = this.marked <= this.file.contained()
        // Save one sync if the write-ahead log is empty. SQLite normally syncs a new log's header separately, so that a
        // power loss cannot leave only the first frames of an older log. This commit writes just the first frame, so
        // the checkpoint's single sync of header and frame is enough.
        const isUnsynced = isFirst && sizeOf(wal) === 0
        // Open the log before the commit, so that a shortage of descriptors only postpones the mark.
        if (isUnsynced) unsyncedWal = openForSync(wal)
        if (isUnsynced) db.pragma("synchronous = OFF")
        try {
          countedTransaction(db, () => db.prepare(setInfo()).run(markName, String(durable.last)))
        } finally {
          if (isUnsynced) db.pragma("synchronous = NORMAL")
        }
        this.needsCheckpoint ||= isFirst
        this.marked = durable.last
      }
      if (this.needsCheckpoint) this.checkpoint(db)
    } catch (cause) {
      if (isSyncFailure(cause) || !isSqliteOrFileError(cause)) throw cause
    } finally {
      db.pragma(`busy_timeout = ${busyTimeoutMs}`)
    }
    if (unsyncedWal === undefined) return
    try {
      if (this.needsCheckpoint) syncData(unsyncedWal)
    } finally {
      closeSync(unsyncedWal)
    }
  }

  private checkpoint(db: Database.Database): void {
    if (!this.file.mayCheckpointHere() || sizeOf(`${this.file.path}-wal`) > spaceLimits.worthBytes) {
      this.needsCheckpoint = false
      this.file.checkpointLater()
      return
    }
    this.needsCheckpoint = !checkpointFully(db)
  }
}

/**
 * Removes the mark from a copy of a SQLite file that is complete without a journal. Also gives the copy a new commit
 * counter. The caller must sync the copy.
 */
export const removeJournalMark = (path: string): void => {
  const db = new Database(path, { fileMustExist: true })
  try {
    db.pragma("synchronous = OFF")
    countedTransaction(db, () => {
      for (const name of [markName, counterName]) db.prepare(deleteInfo()).run(name)
    })
  } finally {
    db.close()
  }
}
