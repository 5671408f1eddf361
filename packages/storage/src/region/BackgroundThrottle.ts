/**
 * Throttles reads that can wait, such as those of a backup, on the thread that also serves clients.
 *
 * While clients use the store, the reads pause after each slice, so that they take at most `shareMax` of the time. Otherwise the next
 * slice follows as soon as the thread has done what else is due.
 */
import { Effect, Semaphore } from "effect"

/** With the sending of what was read it is about a twentieth. */
const shareMax = 0.04
/** How often the activity is looked at. */
const windowMs = 100
/** Less activity than this in a second is not slowed down by the reads. A write causes two or three. */
const busyPerSecond = 80

export interface BackgroundThrottleOptions {
  readonly monotonicMs: () => number
  /** A count that rises with each request of a client, and with each write of the store to its log or its engine. */
  readonly activity: () => number
}

export class BackgroundThrottle {
  private readonly options: BackgroundThrottleOptions
  /** Several reads at once would take several shares. */
  private readonly reading = Semaphore.makeUnsafe(1)
  private isBusy = false
  /** When the activity was looked at last, and what it was. */
  private lookedMs: number
  private seen: number

  constructor(options: BackgroundThrottleOptions) {
    this.options = options
    this.lookedMs = options.monotonicMs()
    this.seen = options.activity()
  }

  /** Calls `slice` until it returns true. `isBusy`: clients use the store, so the slice must be short. */
  run(slice: (isBusy: boolean) => boolean): Effect.Effect<void> {
    return this.reading.withPermit(
      Effect.gen({ self: this }, function* () {
        const { monotonicMs } = this.options
        for (;;) {
          yield* Effect.yieldNow
          const startMs = monotonicMs()
          this.look(startMs)
          const isOver = slice(this.isBusy)
          // Also after the last slice: another read may follow at once.
          if (this.isBusy) {
            const tookMs = monotonicMs() - startMs
            yield* Effect.sleep(tookMs / shareMax - tookMs)
          }
          if (isOver) return
        }
      })
    )
  }

  private look(nowMs: number): void {
    const elapsedMs = nowMs - this.lookedMs
    if (elapsedMs < windowMs) return
    const activity = this.options.activity()
    this.isBusy = ((activity - this.seen) * 1_000) / elapsedMs >= busyPerSecond
    this.seen = activity
    this.lookedMs = nowMs
  }
}
