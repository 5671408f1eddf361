/**
 * Confirms that this store still leads its regions, without waking them from hibernation. If a majority of a region's
 * voters says that the term has not changed, no other leader was elected before the request. One request to each store
 * covers all regions.
 *
 * Source: tikv `components/resolved_ts/src/advance.rs`.
 */
import type { RegionStatus, RouterService } from "@reefkv/core"
import { epochOf, isVoter, kvrpcpb, type RegionId, type StoreId, sameEpoch, services } from "@reefkv/wire"
import { Effect } from "effect"
import type { OtherStores } from "../runner/OtherStores.ts"

const regionsPerCall = 16_384

/** Answers another store's `CheckLeader` request with the regions whose term, leader and epoch match this store's. */
export const checkLeader = (
  router: RouterService,
  { regions, ts }: kvrpcpb.CheckLeaderRequest
): kvrpcpb.CheckLeaderResponse => {
  const agrees = ({ peerId, regionEpoch, regionId, term }: kvrpcpb.LeaderInfo): boolean => {
    const own = router.region(regionId)
    if (own === undefined || own.damage !== undefined || regionEpoch === undefined) return false
    return own.term === term && own.leaderPeerId === peerId && sameEpoch(epochOf(own.region), regionEpoch)
  }
  return { regions: regions.filter(agrees).map(({ regionId }) => regionId), ts }
}

/**
 * Returns the regions in `led` whose leadership a majority confirms. No region in `led` may be in a joint
 * configuration.
 */
export const confirmLeaders = Effect.fnUntraced(function* (
  others: OtherStores,
  led: ReadonlyArray<RegionStatus>,
  ts: bigint
): Effect.fn.Return<ReadonlyArray<RegionStatus>> {
  const questions = new Map<StoreId, Array<kvrpcpb.LeaderInfo>>()
  for (const { peerId, region, term } of led) {
    const info = { regionId: region.id, peerId, term, regionEpoch: epochOf(region), readState: undefined }
    for (const peer of region.peers) {
      if (peer.id === peerId || !isVoter(peer)) continue
      questions.getOrInsert(peer.storeId, []).push(info)
    }
  }
  const votes = new Map<RegionId, number>()
  const isConfirmed = ({ region }: RegionStatus): boolean =>
    2 * (1 + (votes.get(region.id) ?? 0)) > region.peers.filter(isVoter).length
  const ask = Effect.fnUntraced(function* ([storeId, all]: readonly [StoreId, Array<kvrpcpb.LeaderInfo>]) {
    for (let at = 0; at < all.length; at += regionsPerCall) {
      const request = kvrpcpb.CheckLeaderRequest.create({ regions: all.slice(at, at + regionsPerCall), ts })
      const answer = yield* others.call(storeId, services.Tikv.methods.CheckLeader, request)
      for (const regionId of answer?.regions ?? []) votes.set(regionId, (votes.get(regionId) ?? 0) + 1)
    }
    // Fail on purpose to interrupt the other calls, so that an unresponsive store does not delay the result.
    if (led.every(isConfirmed)) yield* Effect.fail("all are confirmed")
  })
  yield* Effect.ignore(Effect.forEach(questions, ask, { concurrency: "unbounded", discard: true }))
  return led.filter(isConfirmed)
})
