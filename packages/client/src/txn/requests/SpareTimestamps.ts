/**
 * Timestamps that stores have returned with prewrites, each to this client alone. A single write that has read nothing
 * starts at one of them, and so needs one round trip (commit/storeTimestamp.ts).
 *
 * Invariant: a spare names at most one transaction. A store takes a new one each time that it runs a request, a request
 * accepts one reply, and `take` returns no spare twice.
 */
import type { Runner } from "../../routing/Runner.ts"

const sparesMax = 256
/**
 * How long a spare is used after its request was sent. That is two seconds after a write of ordinary duration, and far
 * below the history that stores keep by default, which is needed to settle a lost reply.
 */
const ageMsMax = 2_500
/** See `onOverwriteRefused`. */
const overwritePauseMs = 1_000

export interface Spare {
  readonly ts: bigint
  /** A monotonic time before the timestamp was issued. */
  readonly sinceMs: number
  readonly wallMs: number
}

export class SpareTimestamps {
  private readonly runner: Pick<Runner, "clock" | "nowMs">
  private readonly spares: Array<Spare> = []
  private overwritesFromMs = Number.NEGATIVE_INFINITY

  constructor(runner: Pick<Runner, "clock" | "nowMs">) {
    this.runner = runner
  }

  /** Keeps the spare of a reply, which is 0n if it has none. The request was sent at `sinceMs`. */
  add(ts: bigint, sinceMs: number): void {
    if (ts === 0n) return
    const wallMs = this.runner.clock.currentTimeMillisUnsafe()
    if (this.spares.push({ ts, sinceMs, wallMs }) > sparesMax) this.spares.shift()
  }

  /** Returns the newest spare, which conflicts least often. An overwrite is a put or a delete, whose keys may exist. */
  take({ isOverwrite }: { readonly isOverwrite: boolean }): Spare | undefined {
    const nowMs = this.runner.nowMs()
    if (isOverwrite && nowMs < this.overwritesFromMs) return undefined
    const spare = this.spares.pop()
    if (spare === undefined) return undefined
    // Ask both clocks, because the monotonic one stands still while the machine is suspended.
    const ageMs = Math.max(nowMs - spare.sinceMs, this.runner.clock.currentTimeMillisUnsafe() - spare.wallMs)
    return ageMs < ageMsMax ? spare : undefined
  }

  /**
   * Withholds spares from overwrites for a while. If several clients keep writing one key, each spare is older than the
   * last write, and would cost a round trip instead of saving one.
   */
  onOverwriteRefused(): void {
    this.overwritesFromMs = this.runner.nowMs() + overwritePauseMs
  }
}
