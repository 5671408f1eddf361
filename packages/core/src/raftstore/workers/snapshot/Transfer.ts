/** One attempt to send a snapshot. The worker records its progress here, and the store's loop reads it and can abandon it. */
import { Data, Deferred, Effect } from "effect"

/**
 * A transfer that has run for this long is slow. Its remaining chunks may be spooled (spool.ts), and the store that
 * receives it gets one snapshot at a time (OutgoingSnapshots.ts).
 */
export const slowTransferMs = 10_000

/** The sender has given up. The message is the reason. */
export class SnapshotAbandoned extends Data.TaggedError("SnapshotAbandoned")<{ readonly message: string }> {}

export class Transfer {
  readonly startedMs: number
  /** Reads the store's monotonic clock. */
  readonly nowMs: () => number
  /** The snapshot's index. It can rise once, when the worker takes the engine's snapshot. */
  index: number
  /** The bytes that have arrived, as far as the transport can tell. */
  sentBytes = 0
  estimatedBytes = 0
  private readonly outcome = Deferred.makeUnsafe<never, SnapshotAbandoned>()

  constructor(index: number, nowMs: () => number) {
    this.index = index
    this.nowMs = nowMs
    this.startedMs = nowMs()
  }

  get isSlow(): boolean {
    return this.nowMs() - this.startedMs >= slowTransferMs
  }
  /** Fails when `abandon` is called. */
  get abandoned(): Effect.Effect<never, SnapshotAbandoned> {
    return Deferred.await(this.outcome)
  }
  abandon(reason: string): void {
    Deferred.doneUnsafe(this.outcome, Effect.fail(new SnapshotAbandoned({ message: reason })))
  }
}
