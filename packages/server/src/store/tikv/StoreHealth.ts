/**
 * Computes the store's slow score, from 1 (healthy) to 100, for clients that can choose between replicas. Clients avoid
 * a store with a score of 80 or more.
 *
 * The score is based on how late a periodic timer, the probe, fires. Disk, engine and commands share one thread here,
 * so any slowness among them delays the probe. The scoring rules are those of TiKV
 * (`components/health_controller/src/slow_score.rs`), which measures its disk instead.
 */
import { kvrpcpb } from "@reefkv/wire"
import { Clock, Effect } from "effect"

const probeMs = 250
/** A probe that is this late counts as slow. */
const lateMs = 500
const windowMs = 10_000
/** With this share of late probes, or more, the score doubles. */
const lateShareMax = 0.1
/** In a window without late probes the score falls by this much: from 100 to 1 in five minutes. */
const recovery = (100 * windowMs) / 300_000

export class StoreHealth {
  slowScore = 1
  private readonly storeId: number
  private probes = 0
  private lateProbes = 0
  private windowEndsMs: number | undefined
  private sequence: number

  /**
   * `firstSequence` is the first sequence number of the health feedback. The numbers must rise across restarts, so the
   * caller passes the current time.
   */
  constructor(storeId: number, firstSequence: number) {
    this.storeId = storeId
    this.sequence = firstSequence
  }

  /** Records a probe. `elapsedMs` is the actual time since the previous probe, which should have been `probeMs`. */
  onProbe(elapsedMs: number, nowMs: number): void {
    // Count a long delay as the number of probes that should have fired during it.
    const probes = Math.max(1, Math.round(elapsedMs / probeMs))
    this.probes += probes
    if (elapsedMs >= probeMs + lateMs) this.lateProbes += probes
    this.windowEndsMs ??= nowMs + windowMs
    if (nowMs < this.windowEndsMs) return
    const share = this.lateProbes / this.probes
    this.slowScore =
      share === 0
        ? Math.max(1, this.slowScore - recovery)
        : Math.min(100, this.slowScore * (1 + Math.min(1, share / lateShareMax)))
    this.probes = 0
    this.lateProbes = 0
    this.windowEndsMs = nowMs + windowMs
  }

  feedback(): kvrpcpb.HealthFeedback {
    return kvrpcpb.HealthFeedback.create({
      storeId: this.storeId,
      feedbackSeqNo: this.sequence++,
      slowScore: Math.round(this.slowScore)
    })
  }

  /** Runs until it is interrupted. */
  readonly watch: Effect.Effect<never> = Effect.gen({ self: this }, function* () {
    const clock = yield* Clock.Clock
    const nowMs = (): number => Number(clock.monotonicTimeNanosUnsafe()) / 1e6
    let lastMs = nowMs()
    for (;;) {
      yield* Effect.sleep(probeMs)
      const now = nowMs()
      this.onProbe(now - lastMs, now)
      lastMs = now
    }
  })
}
