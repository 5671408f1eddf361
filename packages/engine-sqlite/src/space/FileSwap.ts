/**
 * Owns the swap, which replaces `data.db` with a verified draft (worker/Draft.ts). A crash leaves either the old or the
 * new file, and both contain the same batches. The caller has paused the flushes. The states, in their order:
 *
 * - Idle, or waiting for snapshots and page checks to end. A write may start the worker thread, and its sync may write
 *   the journal's mark to the file.
 * - Draining: the write-ahead log is emptied, and the threads end. A write goes to the journal and the memtable only,
 *   and waits if the memtable is full. It starts no thread and writes no mark. A new reader of the file ends the swap.
 * - Renaming: the file is closed, replaced and opened in one synchronous step, so no write can run.
 * - Syncing the directory on another thread, unless `mayBlock` is set. A write does the same as while draining.
 * - Failed, if a sync or the reopening has failed. A write is refused. Any other failure leads back to idle.
 */
import { close, closeSync, constants, fstatSync, openSync, renameSync, statSync } from "node:fs"
import { dirname } from "node:path"
import { isPresent, keepRights, openNoFollow, syncDirectory, syncDirectoryLater, syncFileLater } from "@reefkv/base"
import { EngineError } from "@reefkv/engine"
import { Effect } from "effect"
import type { DataFile } from "../data/DataFile.ts"
import type { DataMark } from "../data/DataMark.ts"
import type { FileHealth } from "../data/FileHealth.ts"
import { sizeOf, sizeWithLog } from "../file/fileSpace.ts"
import { toEngineError } from "../file/sqliteError.ts"
import { isSyncFailure } from "../file/WriteAheadLog.ts"
import { draftPath } from "../worker/Draft.ts"
import type { Work } from "../worker/workerProtocol.ts"

/** Copies the access rights of `data.db` to the draft, because an operator may have changed them. */
const keepMode = (draft: string, path: string): void => {
  const fd = openNoFollow(draft, constants.O_RDWR)
  try {
    // Skip a file with several hard links, because it may also belong to another directory.
    if (fstatSync(fd).nlink === 1) keepRights(fd, statSync(path))
  } finally {
    closeSync(fd)
  }
}

/**
 * Syncs the write-ahead log of `data.db` and the directory on other threads. Returns true if that log is empty, so that it does no
 * harm if a power loss brings it back.
 */
const syncBeforeReplacing = async (path: string): Promise<boolean> => {
  const wal = `${path}-wal`
  if (sizeOf(wal) > 0) return false
  await syncFileLater(wal)
  await syncDirectoryLater(dirname(path))
  return true
}

/**
 * Renames the draft to `path`. This process must have no connection to either file. Throws if another program has a
 * connection. With `syncs` false, `syncBeforeReplacing` must have returned true since the caller's last commit, and the
 * caller must sync the directory before its next commit.
 */
const replaceByDraft = (path: string, syncs: boolean): void => {
  const draft = draftPath(path)
  // A write-ahead log that still exists shows another connection, because the last connection deletes the log. No old
  // log may remain, or reappear after a power loss, because SQLite would apply it to the new file.
  if (isPresent(`${path}-wal`) || isPresent(`${draft}-wal`))
    throw new EngineError({ reason: "locked", message: "another program has data.db open; close it", path })
  keepMode(draft, path)
  if (syncs) syncDirectory(dirname(path))
  // Hold the old file open during the rename, and close it on a pool thread. The OS frees the space when the last
  // descriptor is closed, which is slow for a large file.
  const fd = process.platform === "win32" ? undefined : openSync(path, "r")
  try {
    renameSync(draft, path)
  } finally {
    if (fd !== undefined) close(fd, () => undefined)
  }
  if (syncs) syncDirectory(dirname(path))
}

export interface FileSwapParts {
  readonly path: string
  readonly file: () => DataFile
  readonly health: FileHealth
  readonly mark: DataMark
  /** True while a page check is reading the file. */
  readonly isCheckingPages: () => boolean
  /** If false, the syncs that the swap needs run on other threads. */
  readonly mayBlock: boolean
  /** Opens the file that is at `path`, and makes `file` return it. Throws. */
  readonly reopen: () => void
}

type Request = (work: Work) => Effect.Effect<unknown, EngineError>
type Swap = Effect.Effect<"in-use" | "replaced", EngineError>

export class FileSwap {
  reclaimedBytes = 0
  /** While this is true, nothing may be committed to the file, and no write may start a thread. */
  isRunning = false
  private readonly parts: FileSwapParts

  constructor(parts: FileSwapParts) {
    this.parts = parts
  }

  isInUse(): boolean {
    return this.parts.file().readers.openSnapshots > 0 || this.parts.isCheckingPages()
  }

  /** Calls `onRenamed` as soon as the draft has become `data.db`. Must not be interrupted. */
  run(request: Request, onRenamed: () => void): Swap {
    return Effect.gen({ self: this }, function* () {
      if (this.isInUse()) return "in-use" as const
      this.isRunning = true
      const result = yield* Effect.exit(this.replace(request, onRenamed))
      this.isRunning = false
      this.attempt(() => this.parts.mark.onNewFile())
      return yield* result
    })
  }

  private replace(request: Request, onRenamed: () => void): Swap {
    const { file, mayBlock, path, reopen } = this.parts
    const synced = <A>(sync: () => Promise<A>) => Effect.tryPromise({ try: sync, catch: (why) => this.onFailed(why) })
    return Effect.gen({ self: this }, function* () {
      const before = sizeWithLog(path)
      if (!mayBlock) {
        yield* request({ type: "checkpoint" })
        yield* request({ type: "truncateLog" })
      }
      yield* Effect.callback<void>((resume) => file().endThreads(() => resume(Effect.void)))
      if (!mayBlock && !(yield* synced(() => syncBeforeReplacing(path)))) return "in-use" as const
      // Meanwhile a check of pages may have started a thread, whose connection would outlive the file. Nor must the draft
      // overwrite a file that a user has put there.
      if (this.isInUse() || file().hasThread || file().isLost()) return "in-use" as const
      this.attempt(() => {
        try {
          file().close({ checkpoint: true })
          replaceByDraft(path, mayBlock)
        } finally {
          reopen()
        }
      })
      onRenamed()
      if (!mayBlock) yield* synced(() => syncDirectoryLater(dirname(path)))
      this.reclaimedBytes += Math.max(0, before - sizeWithLog(path))
      return "replaced" as const
    })
  }

  private attempt(step: () => void): void {
    try {
      step()
    } catch (cause) {
      throw this.onFailed(cause)
    }
  }

  private onFailed(cause: unknown): EngineError {
    const { file, health, path } = this.parts
    const found = toEngineError(cause, "replacing data.db by a smaller copy", path)
    // The reason "disk-full" would promise that writes work again when there is space.
    const isFinal = found.reason === "disk-full" && !file().opened.db.open
    const message = `${found.message}; then start the store again`
    const error = isFinal ? new EngineError({ reason: "io", message, path, cause }) : found
    // After a failed sync it is not known which of the two files a power loss would leave.
    if (isSyncFailure(cause) || !file().opened.db.open) health.failure ??= error
    if (!file().opened.db.open) health.reopenFailure ??= error
    return error
  }
}
