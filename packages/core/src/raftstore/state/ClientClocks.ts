/**
 * Uses the clocks of clients to notice time that this store has missed, for reads without a timestamp. See LeaseClock.ts.
 *
 * Invariant: a lease serves a read with a clock reading only if the client took that reading before the lease ended.
 *
 * A client's monotonic clock has no known origin, so an earlier reading of the same client is the *reference*. If the
 * client's clock has advanced further since then than this store's, the read is judged as if it came later by the
 * difference. That covers only pauses after the reference arrived, so it covers only leases that began after that.
 * A delayed reference makes a lease look older, never newer. A reading affects only the reads of its own client.
 */
import type { kvrpcpb } from "@reefkv/wire"

/** With more clients, all are forgotten. That costs each of them one read index. */
const clientsMax = 16_384
/** An older reference is not used, because the two machines' clocks drift apart. */
const referenceLifeMs = 10_000

interface Reference {
  /** By how much the reading was ahead of the store's monotonic clock. */
  readonly leadMs: number
  /** When it arrived, by the `LeaseClock`. */
  readonly arrivedMs: number
}

export class ClientClocks {
  private readonly clients = new Map<number, { used: Reference; next: Reference }>()
  private readonly leaseMs: number

  constructor(leaseMs: number) {
    this.leaseMs = leaseMs
  }

  /**
   * Returns how much more time the reading shows than this store has seen, or infinity if that is unknown for a lease
   * that began at `basisMs`. `basisMs` and `nowMs` are times of the `LeaseClock`.
   */
  unseenMs({ clockId, ms }: kvrpcpb.ClockReading, basisMs: number, nowMs: number, monotonicMs: number): number {
    const leadMs = ms - monotonicMs
    let client = this.clients.get(clockId)
    // A reference that is as old as a lease covers every valid lease, so it can replace the one before it.
    if (client === undefined || nowMs - client.next.arrivedMs >= this.leaseMs) {
      const next = { leadMs, arrivedMs: nowMs }
      const used = client !== undefined && nowMs - client.next.arrivedMs < referenceLifeMs ? client.next : next
      if (client === undefined && this.clients.size >= clientsMax) this.clients.clear()
      client = { used, next }
      this.clients.set(clockId, client)
    }
    return basisMs > client.used.arrivedMs ? Math.max(0, leadMs - client.used.leadMs) : Number.POSITIVE_INFINITY
  }
}
