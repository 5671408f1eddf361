/**
 * Decides how far automatic GC may move the safe point, from the old locks and reads that the stores report. A cluster and an
 * embedded store share these rules. See docs/internals/decisions/0031-garbage-collection.md.
 */
import { composeTimestamp, type pdpb, physicalMsOf } from "@reefkv/wire"
import { later } from "../common/later.ts"
import { TimestampRanges } from "./TimestampRanges.ts"

/** The safe point moves in steps of a tenth of the life time, but of at most this length. Each step is a write with a sync. */
const stepMsMax = 60_000
export const stepMsOf = (lifeTimeMs: number): number => Math.min(stepMsMax, lifeTimeMs / 10)

export interface Lives {
  readonly gcLifeTimeMs: number
  readonly gcHoldMaxMs: number
}

export type Holder =
  | { readonly kind: "life-time" | "reads" }
  /**
   * The safe point is held back by the range that starts at `key`: the range has an old lock, or a region that no store
   * has reported as resolved.
   */
  | { readonly kind: "range"; readonly key: Uint8Array }

const before = (nowMs: number, ms: number): bigint => composeTimestamp(Math.max(0, Math.floor(nowMs - ms)), 0)

/**
 * A read holds back the safe point for at least this many report intervals of its store, however short the GC life time
 * is.
 */
const useReportsMin = 3

interface Use {
  readonly ts: bigint
  readonly usedMs: number
  readonly holdMsMin: number
}

/**
 * True if the read still holds back the safe point. The expiry is computed on each call, because the GC life time can
 * change.
 */
const isHolding = ({ holdMsMin, usedMs }: Use, nowMs: number, { gcLifeTimeMs }: Lives): boolean =>
  nowMs - usedMs < Math.max(gcLifeTimeMs, holdMsMin)

export class Holders {
  private readonly lockFree = new TimestampRanges()
  /**
   * The reads that may hold back the safe point, ascending by timestamp. They also ascend by the time of their last
   * use: a read is dropped if a read at an older timestamp was in use at least as recently.
   */
  private uses: ReadonlyArray<Use> = []

  /**
   * Records the lock-free ranges and the reads in a store's report. `settledMs` is the time that the caller passes to
   * `limit`, if that differs from `nowMs`.
   */
  note({ intervalMs, ranges, uses }: pdpb.GcReport, nowMs: number, lives: Lives, settledMs = nowMs): void {
    this.lockFree.raise(ranges, ({ safeTs }) => safeTs)
    const holdMsMin = useReportsMin * intervalMs
    const all = [...this.uses, ...uses.map(({ ageMs, ts }) => ({ ts, usedMs: nowMs - ageMs, holdMsMin }))]
    let latestMs = Number.NEGATIVE_INFINITY
    this.uses = all
      .sort((a, b) => Number(a.ts - b.ts) || b.usedMs - a.usedMs)
      .filter((use) => {
        if (use.usedMs <= latestMs || !isHolding(use, settledMs, lives)) return false
        latestMs = use.usedMs
        return true
      })
  }

  /** Returns the highest safe point that is allowed now, and what keeps it from being higher. */
  limit(nowMs: number, lives: Lives): { readonly ts: bigint; readonly holder: Holder } {
    const { gcHoldMaxMs, gcLifeTimeMs } = lives
    let ts = before(nowMs, gcLifeTimeMs)
    let holder: Holder = { kind: "life-time" }
    const use = this.uses.find((one) => isHolding(one, nowMs, lives))
    if (use !== undefined && use.ts < ts) {
      const oldest = before(nowMs, gcLifeTimeMs + gcHoldMaxMs)
      ts = later(use.ts, oldest)
      holder = { kind: "reads" }
    }
    const { lowest } = this.lockFree
    return lowest.ts < ts ? { ts: lowest.ts, holder: { kind: "range", key: lowest.start } } : { ts, holder }
  }
}

/** False while the data is younger than the life time, so that there is nothing to delete. */
export const hasOldVersions = (nowMs: number, foundedMs: number | undefined, { gcLifeTimeMs }: Lives): boolean =>
  nowMs - gcLifeTimeMs > (foundedMs ?? 0)

/** True if a move of the safe point to `ts` is large enough to be worth a write. */
export const isStep = (safePoint: bigint, ts: bigint, { gcLifeTimeMs }: Lives): boolean =>
  ts > safePoint && physicalMsOf(ts) - physicalMsOf(safePoint) >= stepMsOf(gcLifeTimeMs)

/** Returns the thresholds by which stores resolve the old locks that hold back the safe point. */
export const lockOrders = (nowMs: number, { gcHoldMaxMs, gcLifeTimeMs }: Lives) => ({
  lifeTimeMs: gcLifeTimeMs,
  lockTs: before(nowMs, gcLifeTimeMs),
  rollbackTs: before(nowMs, gcLifeTimeMs + gcHoldMaxMs)
})
