/**
 * Throttles low-priority reads, such as those of a backup, on the thread that also serves clients.
 *
 * While clients use the store, the reads pause after each slice, so that they take at most `shareMax` of the time.
 * Otherwise they only yield to the event loop between slices.
 */
import { Effect, Semaphore } from "effect"

/** The share of the time that background reads get on a busy store. Sending the data raises the total to about 5%. */
const shareMax = 0.04
/** How often the activity is sampled. */
const windowMs = 100
/**
 * The activity per second from which the store counts as busy. Below it, background reads do not slow clients down. One
 * write counts as two or three.
 */
const busyPerSecond = 80

export interface BackgroundThrottleOptions {
  readonly monotonicMs: () => number
  /** A count that rises with each request of a client, and with each write of the store to its log or its engine. */
  readonly activity: () => number
}

export class BackgroundThrottle {
  private readonly options: BackgroundThrottleOptions
  /** Runs one background read at a time, because each concurrent read would take its own share of the time. */
  private readonly reading = Semaphore.makeUnsafe(1)
  private isBusy = false
  /** The time of the last sample. `seen` is the activity count at that time. */
  private lookedMs: number
  private seen: number

  constructor(options: BackgroundThrottleOptions) {
    this.options = options
    this.lookedMs = options.monotonicMs()
    this.seen = options.activity()
  }

  /**
   * Calls `slice` until it returns true. If its argument `isBusy` is true, clients are using the store, and the slice
   * must be short.
   */
  run(slice: (isBusy: boolean) => boolean): Effect.Effect<void> {
    return this.reading.withPermit(
      Effect.gen({ self: this }, function* () {
        const { monotonicMs } = this.options
        for (;;) {
          yield* Effect.yieldNow
          const startMs = monotonicMs()
          this.look(startMs)
          const isOver = slice(this.isBusy)
          // Pause even after the last slice, because another read may follow at once.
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
