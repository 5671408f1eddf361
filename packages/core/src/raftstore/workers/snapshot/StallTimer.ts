/** The timeout of a snapshot transfer. It limits the time without progress, never the duration of the whole transfer. */
import { Effect } from "effect"

export class StallTimer {
  private readonly timeoutMs: number
  private readonly nowMs: () => number
  private movedMs: number

  /** `nowMs` reads a monotonic clock. */
  constructor(timeoutMs: number, nowMs: () => number) {
    this.timeoutMs = timeoutMs
    this.nowMs = nowMs
    this.movedMs = nowMs()
  }

  /** Restarts the timeout. */
  readonly onProgress = (): void => {
    this.movedMs = this.nowMs()
  }

  /** Returns the reason for giving up, once there has been no progress for the timeout. */
  readonly expired: Effect.Effect<string> = Effect.gen({ self: this }, function* () {
    for (;;) {
      const leftMs = Math.round(this.movedMs + this.timeoutMs - this.nowMs())
      if (leftMs <= 0) return `no bytes were transferred for ${this.timeoutMs / 1000} s (raftstore.snapshot-timeout)`
      yield* Effect.sleep(leftMs)
    }
  })
}
