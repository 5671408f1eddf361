/**
 * The oldest timestamps at which clients have read lately. Clients do not say when a snapshot ends, so its timestamp holds the safe
 * point for one life time after each read.
 */
import type { pdpb } from "@reefkv/wire"

/** The life time is divided into so many periods, and the oldest timestamp of each is kept. */
const periodsPerLife = 8

interface Period {
  readonly beganMs: number
  ts: bigint
  usedMs: number
}

export class RecentUses {
  private periods: Array<Period> = []

  /** `ts`: the oldest one since the last call. Returns what holds the safe point now. */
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
