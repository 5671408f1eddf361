/**
 * Up to which timestamp this store has every commit of a region. Reads at or before it need no question to the leader, so
 * replicas serve them also while the region has no leader ("stale reads").
 *
 *   first stale read of a region ─▶ served by a read index, and the region is watched from now on
 *   at once, and then every second: take a timestamp ─▶ read each watched region at it, by a read index ─▶ note the result
 *
 * The result is the timestamp, or the start of the oldest transaction with a lock in the region, since that may have committed at
 * any later one. Pessimistic locks do not count: their transactions will commit after a prewrite that is still to come. The change
 * feed uses the same rule (`resolve`), and applies it to each watched range if a transaction takes long.
 */
import type { ReadView } from "@reefkv/engine"
import {
  compareBytes,
  compareEnds,
  decodeMemcomparable,
  type KeyRange,
  mapKey,
  physicalMsOf,
  type RegionId
} from "@reefkv/wire"
import { Effect } from "effect"
import type { LockRecord } from "../mvcc/LockRecord.ts"
import { isLockExpired } from "../mvcc/rollback.ts"
import { decodeStoredLock, locksIn } from "../mvcc/SharedLocks.ts"
import type { Fork } from "../region/SlicedReads.ts"

const resolveEveryMs = 1_000
/** A region without stale reads is watched for this long. */
const watchedMs = 60_000
/** Regions that are read at the same time. */
const regionsAtOnce = 16
/** A region with more locks is left as it is, until some of them are gone. */
const locksMax = 4_096
/** A transaction of this age delays only the ranges in which it has locks. Younger ones are not worth a search of each range. */
const longTxnMs = 100

export interface ExpiredLock {
  readonly key: Uint8Array
  readonly lock: LockRecord
}
/** Gets one lock of each transaction that holds the region back, and whose client may have stopped. */
export type OnExpired = (regionId: RegionId, locks: ReadonlyArray<ExpiredLock>) => void

export interface Resolution {
  /** 0n if the region has too many locks. */
  readonly ts: bigint
  /** The timestamps of parts of the region, if a long transaction holds the whole back. */
  readonly ofRanges?: ReadonlyMap<KeyRange, bigint>
}

/** Reads a region at a timestamp, on this store. Undefined if that is not possible now. */
export type ReadRegion = <A>(
  regionId: RegionId,
  ts: bigint,
  use: (view: ReadView, range: KeyRange) => A
) => Effect.Effect<A | undefined>

interface Watched {
  ts: bigint
  usedMs: number
}

export class ResolvedTimestamps {
  private readonly read: ReadRegion
  private readonly nowMs: () => number
  private readonly takeTimestamp: Effect.Effect<bigint, unknown>
  private readonly fork: Fork
  private readonly onExpired: OnExpired
  private readonly watched = new Map<RegionId, Watched>()
  private isRunning = false

  constructor(
    read: ReadRegion,
    takeTimestamp: Effect.Effect<bigint, unknown>,
    nowMs: () => number,
    fork: Fork,
    onExpired: OnExpired
  ) {
    this.onExpired = onExpired
    this.read = read
    this.takeTimestamp = takeTimestamp
    this.nowMs = nowMs
    this.fork = fork
  }

  /** True if this replica can serve a read at `ts` by itself. */
  has(regionId: RegionId, ts: bigint): boolean {
    const watched = this.watched.get(regionId)
    if (watched === undefined) this.watched.set(regionId, { ts: 0n, usedMs: this.nowMs() })
    else watched.usedMs = this.nowMs()
    if (!this.isRunning) {
      this.isRunning = true
      this.fork(this.watch)
    }
    return watched !== undefined && ts <= watched.ts
  }

  /** The lowest timestamp of the watched regions; 0n if there are none. */
  get lowest(): bigint {
    let lowest: bigint | undefined
    for (const { ts } of this.watched.values()) if (lowest === undefined || ts < lowest) lowest = ts
    return lowest ?? 0n
  }

  /** The data of the region may be another one now. A result that is under way is discarded too: a merge may have added locks. */
  forget(regionId: RegionId): void {
    const watched = this.watched.get(regionId)
    if (watched !== undefined) this.watched.set(regionId, { ...watched, ts: 0n })
  }

  /** Runs as long as there are watched regions. */
  private readonly watch: Effect.Effect<void> = Effect.suspend(() => {
    const oldest = this.nowMs() - watchedMs
    for (const [regionId, { usedMs }] of this.watched) if (usedMs < oldest) this.watched.delete(regionId)
    if (this.watched.size === 0) {
      this.isRunning = false
      return Effect.void
    }
    const round = Effect.flatMap(this.takeTimestamp, (ts) =>
      Effect.forEach([...this.watched], ([regionId, watched]) => this.note(regionId, watched, ts), {
        concurrency: regionsAtOnce,
        discard: true
      })
    )
    // Without the scheduler the last timestamps stay.
    return Effect.ignore(round).pipe(Effect.andThen(Effect.sleep(resolveEveryMs)), Effect.andThen(this.watch))
  })

  private note(regionId: RegionId, watched: Watched, ts: bigint): Effect.Effect<void> {
    return Effect.map(this.resolve(regionId, ts), (resolved) => {
      if (resolved === undefined || this.watched.get(regionId) !== watched) return
      if (resolved.ts > watched.ts) watched.ts = resolved.ts
    })
  }

  /**
   * The timestamp, at most `ts`, up to which this store has every commit of the region. `ts` must be one of the scheduler.
   * Undefined: the region cannot be read now. `ranges` are the parts of the region that clients wait for.
   */
  resolve(
    regionId: RegionId,
    ts: bigint,
    ranges?: () => ReadonlyArray<KeyRange>
  ): Effect.Effect<Resolution | undefined> {
    const expired = new Map<bigint, ExpiredLock>()
    const read = this.read(regionId, ts, (view, region): Resolution => {
      const whole = resolveRange(view, region, ts, expired)
      if (ranges === undefined || physicalMsOf(ts) - physicalMsOf(whole) < longTxnMs) return { ts: whole }
      // Many clients watch the same range.
      const known = new Map([[nameOf(region), whole]])
      const ofRanges = new Map<KeyRange, bigint>()
      for (const range of ranges()) {
        const part = clip(range, region)
        const resolved = known.get(nameOf(part)) ?? resolveRange(view, part, ts, expired)
        known.set(nameOf(part), resolved)
        ofRanges.set(range, resolved)
      }
      return { ts: whole, ofRanges }
    })
    return Effect.map(read, (resolution) => {
      if (expired.size > 0) this.onExpired(regionId, [...expired.values()])
      return resolution
    })
  }
}

const nameOf = ({ end, start }: KeyRange): string => `${start.length} ${mapKey(start)}${mapKey(end)}`

const clip = (range: KeyRange, region: KeyRange): KeyRange => ({
  start: compareBytes(range.start, region.start) < 0 ? region.start : range.start,
  end: compareEnds(range.end, region.end) > 0 ? region.end : range.end
})

/**
 * `ts`, or the start of an older transaction that has prewritten a key in the range; 0n if there are too many locks. Adds the expired
 * locks that hold the range back to `expired`, by their start timestamps.
 */
const resolveRange = (view: ReadView, range: KeyRange, ts: bigint, expired: Map<bigint, ExpiredLock>): bigint => {
  const pessimistic = new Map<bigint, ExpiredLock>()
  let oldest = ts
  let seen = 0
  view.scan("lock", { ...range, limit: locksMax }, (key, bytes) => {
    seen++
    for (const lock of locksIn(decodeStoredLock(bytes))) {
      const { startTs, type } = lock
      if (type !== "pessimistic" && startTs < oldest) oldest = startTs
      const found = type === "pessimistic" ? pessimistic : expired
      if (found.has(startTs) || !isLockExpired(lock, ts)) continue
      found.set(startTs, { key: decodeMemcomparable(key), lock: { ...lock, primary: Uint8Array.from(lock.primary) } })
    }
    return true
  })
  if (seen < locksMax) return oldest
  for (const [startTs, one] of pessimistic) if (!expired.has(startTs)) expired.set(startTs, one)
  return 0n
}
