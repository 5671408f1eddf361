/**
 * A store that took long to show that it has lost one region is slow, cut off or frozen, and has probably lost its other regions too.
 * The first call to each of them would wait as long, which adds up to minutes for a thousand regions. So they are asked for at
 * another voter first. That one serves the call, or names the leader at once.
 */
import type { StoreId } from "@reefkv/wire"
import type { CachedRegion, RegionCache } from "./RegionCache.ts"

/** A healthy store says much sooner that it does not lead. */
const slowAttemptMs = 200
/** Each sweep passes over the whole cache. */
const pauseMs = 1_000

export class LostLeaders {
  private readonly cache: RegionCache
  private readonly regionsInUse: () => ReadonlyArray<CachedRegion | undefined>
  private nextSweepMs = Number.NEGATIVE_INFINITY

  /** `regionsInUse`: those of the open calls. They stay as they are, or their calls would be sent again to a store that is only busy. */
  constructor(cache: RegionCache, regionsInUse: LostLeaders["regionsInUse"]) {
    this.cache = cache
    this.regionsInUse = regionsInUse
  }

  /** An attempt that began at `sentMs` has found that the store does not lead its region. */
  onLost(storeId: StoreId, sentMs: number, nowMs: number): void {
    if (nowMs - sentMs < slowAttemptMs || nowMs < this.nextSweepMs) return
    this.nextSweepMs = nowMs + pauseMs
    const inUse = new Set(this.regionsInUse())
    for (const region of this.cache.all()) {
      if (region.peer.storeId === storeId && !inUse.has(region)) this.cache.nextPeer(region, region.peer)
    }
  }
}
