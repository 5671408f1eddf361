/**
 * Syncs one journal file, on the runtime's thread pool or on the calling thread. A sync covers every write that
 * returned before the sync was requested.
 *
 * After a failed sync the disk may have lost acknowledged data, so all later syncs fail with the same error. Linux
 * reports a lost write only once per descriptor. If two syncs ran on one descriptor at the same time, one of them would
 * wrongly succeed, and might return first. To prevent that, the pool and the calling thread use separate descriptors,
 * and the pool runs one sync at a time.
 */
import { closeSync } from "node:fs"
import { openForSync, syncData, syncDataLater } from "@reefkv/base"
import type { EngineError } from "@reefkv/engine"
import { closedError } from "@reefkv/engine"
import { Effect } from "effect"
import { toEngineError } from "../file/sqliteError.ts"
import type { FileNames } from "./FileNames.ts"

/** `syncSmall` syncs on the calling thread while the average sync takes less than this time. */
const quickMs = 2
/** The weight of the last sync in the average. */
const averageWeight = 1 / 8

type Done = (error: EngineError | undefined) => void

export class LogSync {
  private readonly path: string
  private readonly hereFd: number
  private readonly poolFd: number
  private readonly what: string
  private readonly names: FileNames | undefined
  /** True during a sync on the pool. */
  busy = false
  /** Work that runs at the end of the running sync, before its callers continue. */
  private readonly afterRunning: Array<() => void> = []
  /** The callers that the next sync on the pool covers. */
  private waiting: Array<Done> = []
  private onIdle: (() => void) | undefined
  failed: EngineError | undefined
  private averageMs = 0
  isClosing = false
  /** Set when the descriptors are closed. Their numbers may then belong to other files. */
  closed: EngineError | undefined
  /** The caller numbers its writes. `written` is the latest write, and `synced` the latest that a sync has covered. */
  written = 0
  synced = 0

  /** The file must exist; `what` is the first part of the error message. A sync on the pool also makes `names` durable. */
  constructor(path: string, what: string, names?: FileNames) {
    this.names = names
    this.path = path
    this.what = what
    this.hereFd = openForSync(path)
    try {
      this.poolFd = openForSync(path)
    } catch (cause) {
      closeSync(this.hereFd)
      throw cause
    }
  }

  /** Syncs without blocking the calling thread, which can send and receive messages meanwhile. */
  readonly sync: Effect.Effect<void, EngineError> = Effect.callback<void, EngineError>((resume) => {
    this.start((error) => resume(error === undefined ? Effect.void : Effect.fail(error)))
  })

  /** Like `sync`, with a callback. */
  start(done: Done): void {
    if (this.closed !== undefined) {
      done(this.closed)
      return
    }
    this.waiting.push(done)
    if (!this.busy) this.runOnPool()
  }

  /**
   * Runs `work` when the running sync has ended, before any of that sync's callers can write again. If no sync is
   * running, runs `work` at once.
   */
  afterSync(work: () => void): void {
    if (this.busy) this.afterRunning.push(work)
    else work()
  }

  private runOnPool(): void {
    const { waiting, written } = this
    this.waiting = []
    this.busy = true
    const startedMs = performance.now()
    const end = (cause: unknown): void => {
      this.note(startedMs)
      const error = cause === undefined ? this.failed : this.fail(cause)
      if (error === undefined && written > this.synced) this.synced = written
      this.busy = false
      if (this.waiting.length > 0) this.runOnPool()
      if (this.afterRunning.length > 0) for (const work of this.afterRunning.splice(0)) work()
      for (const done of waiting) done(error)
      if (!this.busy) this.onIdle?.()
    }
    if (this.names?.areDurable ?? true) syncDataLater(this.poolFd, end)
    else this.names?.syncLater((cause) => (cause === undefined ? syncDataLater(this.poolFd, end) : end(cause)))
  }

  /** Syncs on the calling thread. */
  readonly syncHere: Effect.Effect<void, EngineError> = Effect.suspend(() => {
    const error = this.syncNow()
    return error === undefined ? Effect.void : Effect.fail(error)
  })

  /**
   * Syncs a small write of an embedded database: on the calling thread if the disk is fast, and otherwise on the pool.
   * On a fast disk, the round trip to a pool thread takes longer than the sync, and costs more CPU time than the rest
   * of the write.
   */
  readonly syncSmall: Effect.Effect<void, EngineError> = Effect.suspend(() =>
    !this.busy && this.averageMs < quickMs ? this.syncHere : this.sync
  )

  /** Syncs on the calling thread; returns the error if it fails. */
  syncNow(): EngineError | undefined {
    const refusal = this.failed ?? this.closed
    if (refusal !== undefined) return refusal
    try {
      const startedMs = performance.now()
      syncData(this.hereFd)
      this.note(startedMs)
      this.synced = this.written
      return undefined
    } catch (cause) {
      return this.fail(cause)
    }
  }

  private note(startedMs: number): void {
    this.averageMs += (performance.now() - startedMs - this.averageMs) * averageWeight
  }

  /** Records a failed sync of the file or its directory. Returns the first failure, which all later syncs report. */
  fail(cause: unknown): EngineError {
    this.failed ??= toEngineError(cause, this.what, this.path)
    return this.failed
  }

  /** Closes the descriptors after all requested syncs, then calls `last`. A later sync fails with reason "closed". */
  close(last: () => void): void {
    this.isClosing = true
    const finish = () => {
      this.closed = closedError("journal", this.path)
      closeSync(this.hereFd)
      closeSync(this.poolFd)
      last()
    }
    if (this.busy) this.onIdle = finish
    else finish()
  }
}
