/**
 * Up to which timestamp this store has every commit of a region. Reads at or before it need no question to the leader, so
 * replicas serve them also while the region has no leader ("stale reads").
 *
 *   first stale read of a region ─▶ served by a read index, and the region is watched from now on
 *   at once, and then every second: take a timestamp ─▶ read each watched region at it, by a read index ─▶ note the result
 *
 * The result is the timestamp, or the start of the oldest transaction with a lock in the region, since that may have committed at
 * any later one. Pessimistic locks do not count: their transactions will commit after a prewrite that is still to come. The change
 * feed uses the same rule (`resolve`).
 */
import type { ReadView } from "@reefkv/engine"
import type { KeyRange, RegionId } from "@reefkv/wire"
import { Effect } from "effect"
import { decodeStoredLock, locksIn } from "../mvcc/SharedLocks.ts"
import type { Fork } from "../region/SlicedReads.ts"

const resolveEveryMs = 1_000
/** A region without stale reads is watched for this long. */
const watchedMs = 60_000
/** Regions that are read at the same time. */
const regionsAtOnce = 16
/** A region with more locks is left as it is, until some of them are gone. */
const locksMax = 4_096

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
  private readonly watched = new Map<RegionId, Watched>()
  private isRunning = false

  constructor(read: ReadRegion, takeTimestamp: Effect.Effect<bigint, unknown>, nowMs: () => number, fork: Fork) {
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
      if (resolved > watched.ts) watched.ts = resolved
    })
  }

  /**
   * The timestamp, at most `ts`, up to which this store has every commit of the region. `ts` must be one of the scheduler.
   * Undefined: the region cannot be read now, or has too many locks.
   */
  resolve(regionId: RegionId, ts: bigint): Effect.Effect<bigint | undefined> {
    return Effect.map(
      this.read(regionId, ts, (view, range) => oldestWriter(view, range)),
      (oldest) => (oldest === undefined || oldest < ts ? oldest : ts)
    )
  }
}

const none = 2n ** 64n

/** The start of the oldest transaction that has prewritten a key in the range. Undefined: there are too many locks. */
const oldestWriter = (view: ReadView, range: KeyRange): bigint | undefined => {
  let oldest = none
  let seen = 0
  view.scan("lock", { ...range, limit: locksMax }, (_, bytes) => {
    seen++
    for (const { startTs, type } of locksIn(decodeStoredLock(bytes))) {
      if (type !== "pessimistic" && startTs < oldest) oldest = startTs
    }
    return true
  })
  return seen < locksMax ? oldest : undefined
}
