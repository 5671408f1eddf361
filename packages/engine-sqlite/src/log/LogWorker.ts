/**
 * The checkpoints of `raft.db`. Most entries are compacted before they reach the file, so it often stays tiny, and a
 * worker thread would take more memory than all caches of the log. While the file and its write-ahead log are small, the
 * pages stay in that log, and a thread of the runtime's pool syncs it. From then on a `FileWorker` does the work.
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
  private usesPool: boolean
  private fd: number | undefined
  private isSyncing = false
  private afterSync: (() => void) | undefined
  /** A second sync would succeed and prove nothing. */
  private syncFailure: unknown

  /** Without `usesPool` all requests go to `worker`. */
  constructor(path: string, worker: FileWorker, usesPool: boolean) {
    this.path = path
    this.worker = worker
    this.usesPool = usesPool
  }

  get busy(): boolean {
    return this.isSyncing || this.worker.busy
  }

  /** Keeps the write-ahead log short. Calls `done` once, possibly within the call. */
  checkpoint(done: Done): void {
    if (this.isSmall()) done(undefined)
    else this.worker.request({ type: "checkpoint" }, (answer) => done(failureOf(answer)))
  }

  /** The same, and all commits are durable afterwards. Call it again only after `done`. */
  makeDurable(done: Done): void {
    if (this.syncFailure !== undefined) done(this.syncFailure)
    else if (this.isSmall()) this.syncOnPool(done)
    else this.worker.request({ type: "checkpoint", syncsFirst: true }, (answer) => done(failureOf(answer)))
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
