/**
 * Syncs one journal file, of the engine or of the raft log, on a thread of the runtime's pool or on the calling thread. A
 * sync covers every write that returned before the sync began.
 *
 * After a failed sync the disk may have lost acknowledged data, so all later syncs fail with the same error. So do those
 * that ran at the same time: Linux reports a lost write to one caller only, and the others return success.
 */
import { closeSync, fdatasync, fdatasyncSync, openSync } from "node:fs"
import type { EngineError } from "@reefkv/engine"
import { Effect } from "effect"
import { toEngineError } from "./sqliteError.ts"

/** A disk that syncs in less time on average may block the calling thread. */
const quickMs = 2
/** The weight of the last sync in the average. */
const averageWeight = 1 / 8

export class LogSync {
  private readonly path: string
  private readonly fd: number
  private readonly what: string
  private underWay = 0
  private onIdle: (() => void) | undefined
  private failedWith: EngineError | undefined
  private averageMs = 0
  /** A number that the caller gives to its last write, and the last one that a sync has covered. */
  written = 0
  synced = 0

  /** The file must exist; `what` is the first part of the error message. */
  constructor(path: string, what: string) {
    this.path = path
    this.what = what
    this.fd = openSync(path, "r")
  }

  get failed(): EngineError | undefined {
    return this.failedWith
  }
  get busy(): boolean {
    return this.underWay > 0
  }

  /**
   * Syncs without blocking the calling thread, which can send and receive messages meanwhile. Syncs may overlap; each
   * covers the writes before it.
   */
  readonly sync: Effect.Effect<void, EngineError> = Effect.callback<void, EngineError>((resume) => {
    this.start((error) => resume(error === undefined ? Effect.void : Effect.fail(error)))
  })

  /** The same with a callback. */
  start(done: (error: EngineError | undefined) => void): void {
    this.underWay++
    const { written } = this
    const startedMs = performance.now()
    fdatasync(this.fd, (cause) => {
      this.underWay--
      this.note(startedMs)
      const error = cause === null || cause === undefined ? this.failedWith : this.fail(cause)
      if (error === undefined && written > this.synced) this.synced = written
      done(error)
      if (this.underWay === 0) this.onIdle?.()
    })
  }

  /** Syncs on the calling thread. */
  readonly syncHere: Effect.Effect<void, EngineError> = Effect.suspend(() => {
    const error = this.syncNow()
    return error === undefined ? Effect.void : Effect.fail(error)
  })

  /**
   * For a small write. Waking a thread and being woken by it takes longer than a quick disk, and costs more CPU time
   * than the rest of the write. So such a disk blocks the calling thread; a slow one does not.
   */
  readonly syncSmall: Effect.Effect<void, EngineError> = Effect.suspend(() =>
    this.underWay === 0 && this.averageMs < quickMs ? this.syncHere : this.sync
  )

  /** Syncs on the calling thread; returns the error if it fails. */
  syncNow(): EngineError | undefined {
    try {
      const startedMs = performance.now()
      fdatasyncSync(this.fd)
      this.note(startedMs)
      if (this.failedWith === undefined) this.synced = this.written
      return this.failedWith
    } catch (cause) {
      return this.fail(cause)
    }
  }

  private note(startedMs: number): void {
    this.averageMs += (performance.now() - startedMs - this.averageMs) * averageWeight
  }

  /** Records a failed sync, also one by SQLite itself. Returns the first failure, which all later syncs report. */
  fail(cause: unknown): EngineError {
    this.failedWith ??= toEngineError(cause, this.what, this.path)
    return this.failedWith
  }

  /** Closes the descriptor after all running syncs, then calls `last`. Do not sync afterwards. */
  close(last: () => void): void {
    const finish = () => {
      closeSync(this.fd)
      last()
    }
    if (this.underWay === 0) finish()
    else this.onIdle = finish
  }
}
