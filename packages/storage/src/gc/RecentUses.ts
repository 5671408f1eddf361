/**
 * Tracks the oldest timestamps at which clients have read recently. Clients do not announce the end of a snapshot, so
 * its timestamp holds back the GC safe point for one GC life time after each read.
 */
import type { pdpb } from "@reefkv/wire"

/** The GC life time is divided into this many periods, and only the oldest timestamp of each period is kept. */
const periodsPerLife = 8

interface Period {
  readonly beganMs: number
  ts: bigint
  usedMs: number
}

export class RecentUses {
  private periods: Array<Period> = []

  /**
   * Records `ts`, the oldest timestamp that was read since the last call. Returns the timestamps that hold back the
   * safe point now.
   */
  note(ts: bigint | undefined, nowMs: number, lifeMs: number): Array<pdpb.TimestampUse> {
    const last = this.periods.at(-1)
    if (ts !== undefined && (last === undefined || nowMs - last.beganMs >= lifeMs / periodsPerLife)) {
      this.periods.push({ beganMs: nowMs, ts, usedMs: nowMs })
    } else if (ts !== undefined && last !== undefined) {
      if (ts < last.ts) last.ts = ts
      last.usedMs = nowMs
    }
    this.periods = this.periods.filter(({ usedMs }) => usedMs + lifeMs > nowMs)
    return this.periods.map(({ ts, usedMs }) => ({ ts, ageMs: Math.floor(nowMs - usedMs) }))
  }
}
