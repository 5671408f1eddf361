/**
 * Timestamps that stores have returned with commits, each to this client alone. A single write that has read nothing
 * starts at one of them, and so needs one round trip.
 *
 * Invariant: a spare only names its transaction. The store takes a new timestamp for the commit (storeTimestamp.ts), so
 * an old start can only cause a conflict. The write then runs again at once, with a new start.
 */
const sparesMax = 256
/** Far below the history that stores keep, so that a lost reply can still be settled. */
const ageMsMax = 2_000

export interface Spare {
  readonly ts: bigint
  readonly sinceMs: number
}

export class SpareTimestamps {
  private readonly spares: Array<Spare> = []

  add(ts: bigint, sinceMs: number): void {
    if (ts !== 0n && this.spares.push({ ts, sinceMs }) > sparesMax) this.spares.shift()
  }

  /** Returns the newest spare, which conflicts least often. No spare is returned twice. */
  take(nowMs: number): Spare | undefined {
    const spare = this.spares.pop()
    return spare !== undefined && nowMs - spare.sinceMs < ageMsMax ? spare : undefined
  }
}
