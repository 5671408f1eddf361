/**
 * Runs the checkpoints and syncs of `raft.db`. Most entries are compacted before they reach the file, so the file often
 * stays tiny, and a worker thread would take more memory than all caches of the Raft log. While the file and its
 * write-ahead log (WAL) are small, the pages therefore stay in the WAL, which the runtime's thread pool syncs. Once
 * either grows larger, a `FileWorker` takes over.
 *
 * The calling thread commits to `raft.db`, and SQLite syncs during the first commit after a checkpoint (`restartWal`).
 * If the calling thread must not block, the worker makes this first commit. The calling thread does not write
 * meanwhile, because it would wait for SQLite's lock. After startup, the first commit is deferred until `raft.db` is
 * about to be written, so that the WAL stays empty until then.
 */
import { closeSync } from "node:fs"
import { openForSync, syncDataLater } from "@reefkv/base"
import { sizeOf, spaceLimits } from "../file/fileSpace.ts"
import type { FileWorker } from "../worker/FileWorker.ts"
import { failureOf } from "../worker/workerProtocol.ts"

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
  /**
   * Creates the worker for `beforeFirstWrite`. It is set only while the write-ahead log has been empty since startup.
   */
  restarter: (() => FileWorker) | undefined
  private afterSync: (() => void) | undefined
  /**
   * The error of the first failed sync. It is permanent, because a second sync would succeed without proving that the
   * data is on disk.
   */
  private syncFailure: unknown

  onCheckpointed: () => void = () => undefined

  /** If `usesPool` is false, all requests go to `worker`, even while the file is small. */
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

  /**
   * Performs the deferred restart of the write-ahead log, if it is still pending, on a temporary thread. Calls
   * `onFailure` if a sync fails.
   */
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
   * Runs a checkpoint, unless the file and its write-ahead log are small. With `truncates`, also truncates the log.
   * Calls `done` once, possibly synchronously.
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

  /** Closes the worker after any running work, then calls `done`. */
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
    this.usesPool &&=
      sizeOf(this.path) <= spaceLimits.worthBytes && sizeOf(`${this.path}-wal`) <= spaceLimits.worthBytes
    return this.usesPool
  }

  /**
   * Syncs the write-ahead log on the thread pool. The directory needs no sync here, because `RaftFile` syncs it before
   * the first transaction.
   */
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
