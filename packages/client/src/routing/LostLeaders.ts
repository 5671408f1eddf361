/**
 * Redirects all cached regions of a store that has probably lost their leadership. If it took a long time to learn that
 * a store no longer leads one region, the store is slow, partitioned or frozen, and has probably lost its other regions
 * too. The first call to each of those regions would wait just as long, which adds up to minutes for a thousand
 * regions. So their next requests go to another voter, which either serves them or names the leader at once.
 */
import type { StoreId } from "@reefkv/wire"
import type { CachedRegion, RegionCache } from "./RegionCache.ts"

/** An attempt that took this long counts as slow. A healthy store answers NotLeader much sooner. */
const slowAttemptMs = 200
/** The minimum time between two sweeps, because each sweep goes through the whole cache. */
const pauseMs = 1_000

export class LostLeaders {
  private readonly cache: RegionCache
  private readonly regionsInUse: () => ReadonlyArray<CachedRegion | undefined>
  private nextSweepMs = Number.NEGATIVE_INFINITY

  /**
   * `regionsInUse` returns the regions of the open calls. Those regions are not redirected, because their calls would
   * then be sent again although the store may only be busy.
   */
  constructor(cache: RegionCache, regionsInUse: LostLeaders["regionsInUse"]) {
    this.cache = cache
    this.regionsInUse = regionsInUse
  }

  /** Reports that an attempt, which began at `sentMs`, found that the store no longer leads its region. */
  onLost(storeId: StoreId, sentMs: number, nowMs: number): void {
    if (nowMs - sentMs < slowAttemptMs || nowMs < this.nextSweepMs) return
    this.nextSweepMs = nowMs + pauseMs
    const inUse = new Set(this.regionsInUse())
    for (const region of this.cache.all()) {
      if (region.peer.storeId === storeId && !inUse.has(region)) this.cache.nextPeer(region, region.peer)
    }
  }
}
