/** Corrects the cache of regions after a region error, and says what the caller should do with its request. */
import type { errorpb, metapb } from "@reefkv/wire"
import type { Stores } from "../store/Stores.ts"
import { type BackoffSchedule, backoffs } from "../time/backoff.ts"
import type { CachedRegion, RegionCache } from "./RegionCache.ts"
import { actionFor } from "./regionErrors.ts"

export type NextStep =
  /** Retry at once. After too many immediate retries, use the backoff `otherwise`. */
  | { readonly kind: "at-once"; readonly otherwise: BackoffSchedule }
  | { readonly kind: "wait"; readonly backoff: BackoffSchedule; readonly minimumMs: number }
  /** Fail, because the request can never succeed. */
  | { readonly kind: "refuse" }
  /** A store may have applied the request. */
  | { readonly kind: "undetermined" }

const atOnce = (otherwise: BackoffSchedule): NextStep => ({ kind: "at-once", otherwise })
const wait = (backoff: BackoffSchedule, minimumMs = 0): NextStep => ({ kind: "wait", backoff, minimumMs })

/** Handles `error`, with which `peer` of `region` has answered. */
export const followRegionError = (
  cache: RegionCache,
  stores: Pick<Stores, "suspect">,
  region: CachedRegion,
  peer: metapb.Peer,
  error: errorpb.Error
): NextStep => {
  const action = actionFor(error)
  switch (action.kind) {
    case "leader":
      if (region.live && !cache.setLeader(region, action.leader)) cache.drop(region)
      return atOnce(backoffs.noLeader)
    case "next-peer":
      if (region.live && !cache.nextPeer(region, peer)) cache.drop(region)
      return wait(action.backoff)
    case "drop":
      cache.drop(region)
      return wait(action.backoff)
    case "drop-store":
      stores.suspect(peer.storeId)
      cache.drop(region)
      return atOnce(backoffs.regionMiss)
    case "regions": {
      // Assume that the store that sent the newer regions also leads them.
      let newer = false
      for (const current of action.regions) {
        const leader = current.peers.find((candidate) => candidate.storeId === peer.storeId)
        const taken = cache.insert(current, leader)
        if (taken !== undefined && taken !== region) newer = true
      }
      // The store's epoch is not newer than the cache's. Back off until the store or the scheduler has caught up.
      if (!newer) return wait(backoffs.regionMiss)
      cache.drop(region)
      return atOnce(backoffs.regionMiss)
    }
    case "wait":
      return wait(action.backoff, action.minimumMs)
    case "refuse":
    case "undetermined":
      return action
  }
}
