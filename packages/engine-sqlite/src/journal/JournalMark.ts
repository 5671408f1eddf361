/**
 * Records in a SQLite file that its store is open, so that missing journals are not mistaken for a normal stop.
 *
 * The mark is the number of a journal record. It is written only after that record is durable, and it counts only while the SQLite file
 * does not contain the record. Every release removes a record from its journal only after it has moved the record into the file. So the
 * mark never has to be cleared, and it cannot be wrong after a crash, or after an older release that ignores it has opened the store.
 *
 * A new mark is written at the first sync of each journal file, so that the loss of either file is noticed. If the previous mark did not
 * count any more, a checkpoint follows, because people also copy a database without its write-ahead log. After a start that takes three syncs,
 * and leaves the write-ahead log empty.
 */

import { syncFile } from "@reefkv/disk/internal"
import Database from "better-sqlite3"
import { countedTransaction, counterName } from "../commitCounter.ts"
import { deleteInfo, setInfo } from "../generated/statements.ts"
import { busyTimeoutMs } from "../options.ts"
import { readInfo } from "../readInfo.ts"
import { sizeOf, worthBytes } from "../space/fileSpace.ts"
import { isSqliteOrFileError } from "../sqliteError.ts"
import { checkpointFully, isSyncFailure } from "../WriteAheadLog.ts"
import { markName } from "./neededRecord.ts"

/** The part of a journal that a sync has made durable. */
export interface DurableRecords {
  readonly last: number
  /** The first record of the journal file that has `last`. */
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
  /** The file may have a later mark than this one. */
  private marked = 0
  private needsCheckpoint = false

  constructor(file: MarkedFile) {
    this.file = file
  }

  /** The next `update` reads the mark from the file. */
  forget(): void {
    this.marked = 0
  }

  /** Returns true if a checkpoint was due, which is then the caller's job. */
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
      // The mark stays due, as in `update`.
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
   * Call it after each sync of the journal. Throws only if a sync fails. The records are safe without the mark, so if the disk is full
   * or another connection is writing, the mark stays due and the next call tries again.
   */
  update(durable: DurableRecords): void {
    if (!this.isDue(durable)) return
    const db = this.file.connection()
    const wal = `${this.file.path}-wal`
    let isUnsynced = false
    db.pragma("busy_timeout = 0")
    try {
      this.marked = readInfo(db).progress.neededRecord
      if (this.isOutdated(durable)) {
        const isFirst = this.marked <= this.file.contained()
        // SQLite syncs the header of a new log on its own, so that a power loss cannot leave only the first frames of an older log.
        // This commit writes just the first frame, so one sync of both is enough, and the checkpoint does it.
        isUnsynced = isFirst && sizeOf(wal) === 0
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
    if (isUnsynced && this.needsCheckpoint) syncFile(wal)
  }

  private checkpoint(db: Database.Database): void {
    if (!this.file.mayCheckpointHere() || sizeOf(`${this.file.path}-wal`) > worthBytes) {
      this.needsCheckpoint = false
      this.file.checkpointLater()
      return
    }
    this.needsCheckpoint = !checkpointFully(db)
  }
}

/** For a copy of a SQLite file that is complete without a journal. It also gets its own commit counter. The caller syncs the copy. */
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
