/**
 * Makes RocksDB write its memtables to files. One flush runs at a time. Requests that arrive during a flush wait, and
 * the next flush covers them all.
 *
 * After a flush to a full disk RocksDB still has the data in memory and writes all of it to new files later, so a later
 * flush can succeed.
 */
import type { EngineError } from "@reefkv/engine"
import { Effect } from "effect"
import type { Rows } from "./Rows.ts"
import { isSyncFailure, toEngineError } from "./rocksdbError.ts"

type Result = Effect.Effect<void, EngineError>

export class Flusher {
  private readonly rows: Rows
  private readonly threaded: boolean
  private running = false
  /** The callers that the next flush covers. */
  private next: Array<(result: Result) => void> = []
  private onIdle: (() => void) | undefined
  syncFailure: EngineError | undefined

  /** With `threaded` false a flush blocks the calling thread. */
  constructor(rows: Rows, threaded: boolean) {
    this.rows = rows
    this.threaded = threaded
  }

  /** Flushes every write that returned before this flush was requested. */
  readonly flush: Result = Effect.suspend(() => {
    if (this.threaded) {
      return Effect.callback<void, EngineError>((resume) => {
        this.next.push(resume)
        if (!this.running) this.start()
      })
    }
    try {
      this.rows.flushNow()
      return Effect.void
    } catch (cause) {
      return this.failed(cause)
    }
  })

  private start(): void {
    const covered = this.next
    this.next = []
    this.running = true
    const done = (cause: unknown) => {
      this.running = false
      if (this.next.length > 0) this.start()
      const result = cause === undefined ? Effect.void : this.failed(cause)
      for (const resume of covered) resume(result)
      if (!this.running) this.onIdle?.()
    }
    try {
      this.rows.flushLater(done)
    } catch (cause) {
      done(cause)
    }
  }

  private failed(cause: unknown): Result {
    const error = toEngineError(cause, "writing the data to its files", this.rows.path)
    if (isSyncFailure(error)) this.syncFailure ??= error
    return Effect.fail(error)
  }

  /** Calls `last` after all requested flushes. */
  close(last: () => void): void {
    if (this.running) this.onIdle = last
    else last()
  }
}
