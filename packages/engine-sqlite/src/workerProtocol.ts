/** The messages between a store and its worker thread, and the `FileServant`, which does the work on either thread. */
import { codeOf } from "@reefkv/disk"
import type { Database } from "better-sqlite3"
import { readOps } from "./table/opsCodec.ts"
import { TableWriter, type WriterStatements } from "./table/TableWriter.ts"
import { isSyncFailure, WriteAheadLog } from "./WriteAheadLog.ts"

/** What a thread gets at its start. */
export interface WorkerFile {
  readonly path: string
  readonly cacheBytes: number
  readonly statements: WriterStatements
}

export type Work =
  /** Copies the write-ahead log into the file. With `syncsFirst` its commits are durable also if a reader prevents that. */
  | { readonly type: "checkpoint"; readonly syncsFirst?: boolean }
  | { readonly type: "copy"; readonly to: string }
  /**
   * Operations of a table, see opsCodec.ts. `isFirst` begins a transaction. With `partOf`, the number of the table's last batch, they end
   * a part of the table (`TableWriter.commitPart`).
   */
  | { readonly type: "write"; readonly ops: Uint8Array; readonly isFirst: boolean; readonly partOf?: number }
  /** Commits the transaction and makes it durable. */
  | { readonly type: "commit"; readonly lastBatch: number }

export type WorkerRequest = { readonly id: number } & (Work | { readonly type: "close" })

export type WorkerAnswer =
  | { readonly id: number; readonly type: "done" }
  /** An error, sent between threads as code and message. */
  | { readonly id: number; readonly type: "failed"; readonly code: string; readonly message: string }

/** The error of a failed request, as it was thrown. */
export const failureOf = (answer: WorkerAnswer): Error | undefined =>
  answer.type === "failed" ? Object.assign(new Error(answer.message), { code: answer.code }) : undefined

export class FileServant {
  private readonly db: Database
  private readonly wal: WriteAheadLog
  private readonly statements: () => WriterStatements
  private tables: TableWriter | undefined
  /** Requests may have been sent before the store heard of a failed sync. They fail too. */
  private syncFailure: unknown

  constructor(db: Database, path: string, statements: () => WriterStatements) {
    this.db = db
    this.statements = statements
    this.wal = new WriteAheadLog(path)
  }

  answer(request: WorkerRequest): WorkerAnswer {
    const { id } = request
    try {
      if (this.syncFailure !== undefined && request.type !== "close") throw this.syncFailure
      this.perform(request)
      return { id, type: "done" }
    } catch (cause) {
      if (isSyncFailure(cause)) this.syncFailure = cause
      if (request.type === "write" || request.type === "commit") this.tables?.rollback()
      return {
        id,
        type: "failed",
        code: codeOf(cause) || "SQLITE_ERROR",
        message: cause instanceof Error ? cause.message : String(cause)
      }
    }
  }

  /** Closes its descriptors, but not the connection. */
  close(): void {
    this.wal.close()
  }

  private writer(): TableWriter {
    this.tables ??= new TableWriter(this.db, this.wal, this.statements())
    return this.tables
  }

  private perform(request: WorkerRequest): void {
    switch (request.type) {
      case "checkpoint":
        if (request.syncsFirst === true) this.wal.sync()
        this.db.pragma("wal_checkpoint(PASSIVE)")
        return
      case "copy":
        this.db.prepare(this.statements().copyFile).run(request.to)
        return
      case "write":
        this.writer().write(readOps(request.ops), request.isFirst)
        if (request.partOf !== undefined) this.writer().commitPart(request.partOf)
        return
      case "commit":
        this.writer().commit(request.lastBatch)
        return
      case "close":
        this.close()
        return
    }
  }
}
