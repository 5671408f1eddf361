/**
 * The checkpoints of `raft.db`. Most entries are compacted before they reach the file, so it often stays tiny, and a
 * worker thread would take more memory than all caches of the log. While the file and its write-ahead log are small,
 * the pages stay in that log, and a thread of the runtime's pool syncs it. Once they are larger, a `FileWorker` does
 * the work.
 *
 * The calling thread commits to `raft.db`, and SQLite syncs in the first commit after a checkpoint (`restartWal`). If
 * that thread must not block, the worker makes this commit itself. The calling thread does not write meanwhile, because
 * it would wait for the lock. After the start, that commit is put off until `raft.db` is about to be written, so that
 * the write-ahead log stays empty until then.
 */
import { closeSync } from "node:fs"
import { openForSync, syncDataLater } from "@reefkv/disk"
import type { FileWorker } from "../FileWorker.ts"
import { sizeOf, worthBytes } from "../space/fileSpace.ts"
import { failureOf } from "../workerProtocol.ts"

type Done = (failure: unknown) => void

export class LogWorker {
  private readonly path: string
  private readonly worker: FileWorker
  private readonly mayBlock: boolean
  private usesPool: boolean
  private fd: number | undefined
  /** True during a sync or a restart of the write-ahead log that does not run on `worker`. */
  private isSyncing = false
  private isRestarting = false
  /** Set while the write-ahead log is empty since the start. Makes the worker for `beforeFirstWrite`. */
  restarter: (() => FileWorker) | undefined
  private afterSync: (() => void) | undefined
  /** The first failed sync is kept, because a second sync would succeed and prove nothing. */
  private syncFailure: unknown

  onCheckpointed: () => void = () => undefined

  /** Without `usesPool` all requests go to `worker`. */
  constructor(path: string, worker: FileWorker, usesPool: boolean, mayBlock = true) {
    this.mayBlock = mayBlock
    this.path = path
    this.worker = worker
    this.usesPool = usesPool
  }

  get busy(): boolean {
    return this.isSyncing || this.worker.busy
  }

  /** True while the calling thread must not write to `raft.db`. */
  get holdsFile(): boolean {
    return !this.mayBlock && (this.worker.busy || this.isRestarting)
  }

  /** Restarts the write-ahead log if that is still to be done, on a thread that then ends. Calls `onFailure` if a sync fails. */
  beforeFirstWrite(onFailure: Done): void {
    const worker = this.restarter?.()
    if (worker === undefined) return
    this.restarter = undefined
    this.isSyncing = this.isRestarting = true
    worker.request({ type: "checkpoint", restartsWal: true }, (answer) =>
      worker.close(() => {
        this.isSyncing = this.isRestarting = false
        if (answer.type === "failed") onFailure(failureOf(answer))
        this.onCheckpointed()
        this.afterSync?.()
      })
    )
  }

  /**
   * Keeps the write-ahead log short. With `truncates`, also shrinks its file. Calls `done` once, possibly within the
   * call.
   */
  checkpoint(done: Done, truncates = false): void {
    if (this.isSmall()) done(undefined)
    else this.request({ truncates }, done)
  }

  private request(options: { readonly syncsFirst?: boolean; readonly truncates?: boolean }, done: Done): void {
    this.worker.request({ type: "checkpoint", ...options, restartsWal: !this.mayBlock }, (answer) => {
      done(failureOf(answer))
      this.onCheckpointed()
    })
  }

  /** Like `checkpoint`, but also makes all commits durable. Call it again only after `done`. */
  makeDurable(done: Done): void {
    if (this.syncFailure !== undefined) done(this.syncFailure)
    else if (this.isSmall()) this.syncOnPool(done)
    else this.request({ syncsFirst: true }, done)
  }

  /** Calls `done` after the work that is under way. */
  close(done: () => void): void {
    const close = (): void => {
      if (this.fd !== undefined) closeSync(this.fd)
      this.fd = undefined
      this.worker.close(done)
    }
    if (this.isSyncing) this.afterSync = close
    else close()
  }

  private isSmall(): boolean {
    this.usesPool &&= sizeOf(this.path) <= worthBytes && sizeOf(`${this.path}-wal`) <= worthBytes
    return this.usesPool
  }

  /** `RaftFile` has synced the name of the write-ahead log before its transaction. */
  private syncOnPool(done: Done): void {
    try {
      this.fd ??= openForSync(`${this.path}-wal`)
    } catch (cause) {
      done(cause)
      return
    }
    this.isSyncing = true
    syncDataLater(this.fd, (failure) => {
      this.isSyncing = false
      this.syncFailure = failure
      done(failure)
      this.afterSync?.()
    })
  }
}
