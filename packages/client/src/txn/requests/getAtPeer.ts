/**
 * Sends a single Get to a chosen peer, without retries. It bypasses the dispatcher, which would send it to the cached
 * leader.
 */
import { exactRegionId, isRoundedId, type kvrpcpb, type metapb, type StoreId, services } from "@reefkv/wire"
import { Effect, Result } from "effect"
import type { Routing } from "../../routing/makeRouting.ts"
import type { CachedRegion } from "../../routing/RegionCache.ts"
import type { StoreConnection, Stores } from "../../store/Stores.ts"
import { getRequest, givenRead } from "./commands.ts"

const answerMsMax = 500

export interface PeerRead {
  readonly key: Uint8Array
  readonly ts: bigint
  readonly cached: CachedRegion
  /** The region's metadata, which can be newer than `cached`. */
  readonly region: metapb.Region
}

/** Returns the peer's response, or undefined after a failure or timeout. */
export const getAtPeer = (
  { codec, stores }: Routing,
  { cached, key, region: { id, regionEpoch }, ts }: PeerRead,
  peer: metapb.Peer
): Effect.Effect<kvrpcpb.GetResponse | undefined> => {
  const context = { ...cached.context, regionId: isRoundedId(id) ? exactRegionId(id) : id, regionEpoch, peer }
  const request = getRequest(codec, key, givenRead(ts), { ...cached, context })
  return connectionTo(stores, peer.storeId).pipe(
    Effect.flatMap(
      (connection) => connection?.call(services.Tikv.methods.KvGet, request, answerMsMax) ?? Effect.undefined
    ),
    Effect.timeout(answerMsMax),
    Effect.orElseSucceed(() => undefined)
  )
}

const connectionTo = (stores: Stores, storeId: StoreId): Effect.Effect<StoreConnection | undefined> =>
  Effect.callback((resume) => {
    const known = stores.connected(storeId)
    if (known !== undefined) resume(Effect.succeed(known))
    else stores.resolve(storeId, (resolved) => resume(Effect.succeed(Result.getOrUndefined(resolved))))
  })
