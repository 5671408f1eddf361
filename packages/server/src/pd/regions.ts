/**
 * Region lookups by key, id and range. If a region does not exist, the reply has no region and no error, and the client
 * asks again.
 */

import type { Binding } from "@reefkv/rpc"
import type { SchedulerServiceShape } from "@reefkv/scheduler"
import { metapb, OWN_CALLER_ID, type pdpb, services } from "@reefkv/wire"
import { Effect } from "effect"
import { throughGate } from "./ClientGate.ts"
import { type PdContext, pdUnary } from "./pdCall.ts"
import { lookupsFor } from "./regionLookups.ts"

const found = (region: pdpb.Region | undefined): Partial<pdpb.GetRegionResponse> =>
  region === undefined
    ? {}
    : {
        region: region.region,
        leader: region.leader,
        downPeers: region.downPeers,
        pendingPeers: region.pendingPeers,
        buckets: region.buckets
      }

/**
 * Builds the response for a region, and guesses its leader if none is known.
 *
 * A newly elected scheduler does not know a region's leader until that leader reports. Old versions of client-rust, as
 * in the Python client, fail at once on a region without a leader. The guess is the voter whose store sent the latest
 * heartbeat; if that voter does not lead, it redirects the client. ReefKV's own client gets no guess, because it may
 * have better information.
 */
const foundWithLeader =
  (scheduler: SchedulerServiceShape, header: pdpb.RequestHeader | undefined) =>
  (region: pdpb.Region | undefined): Effect.Effect<Partial<pdpb.GetRegionResponse>> => {
    if (region?.region === undefined || region.leader !== undefined || header?.callerId === OWN_CALLER_ID) {
      return Effect.succeed(found(region))
    }
    const voters = region.region.peers.filter(({ role }) => role !== metapb.PeerRole.Learner)
    return Effect.map(scheduler.stores, (stores) => {
      const heardMs = ({ storeId }: metapb.Peer) =>
        stores.find(({ store }) => store.id === storeId)?.lastHeartbeatUnixMs ?? 0
      return { ...found(region), leader: voters.toSorted((a, b) => heardMs(b) - heardMs(a))[0] }
    })
  }

const boundsOf = ({ endKey, startKey }: pdpb.KeyRange) => [startKey, endKey].filter(({ length }) => length > 0)

/** Binds a lookup by key. Such lookups are refused while the `ClientGate` is closed. */
const byKey: typeof pdUnary = (pd, method, handler) =>
  pdUnary(pd, method, (request, call) => throughGate(pd.gate, request.header, handler(request, call)))

export const regionBindings = (pd: PdContext): ReadonlyArray<Binding> => {
  const { scheduler } = pd
  const { methods } = services.PD
  return [
    byKey(pd, methods.GetRegion, ({ header, regionKey }, call) =>
      Effect.flatMap(
        lookupsFor(scheduler, call, header, [regionKey]).getRegion(regionKey),
        foundWithLeader(scheduler, header)
      )
    ),
    byKey(pd, methods.GetPrevRegion, ({ header, regionKey }, call) =>
      Effect.flatMap(
        lookupsFor(scheduler, call, header, [regionKey]).getPrevRegion(regionKey),
        foundWithLeader(scheduler, header)
      )
    ),
    pdUnary(pd, methods.GetRegionByID, ({ header, regionId }, call) =>
      Effect.flatMap(
        lookupsFor(scheduler, call, header, [], [regionId]).getRegionById(regionId),
        foundWithLeader(scheduler, header)
      )
    ),
    byKey(pd, methods.ScanRegions, ({ endKey, header, limit, startKey }, call) =>
      Effect.map(
        lookupsFor(scheduler, call, header, boundsOf({ startKey, endKey })).scanRegions(startKey, endKey, limit),
        (regions) => {
          // Old clients read `regionMetas` and `leaders`, new ones `regions`. All three must have the same length and
          // order.
          const regionMetas: Array<metapb.Region> = []
          const leaders: Array<metapb.Peer> = []
          for (const { region, leader } of regions) {
            if (region === undefined) throw new Error("ScanRegions: an entry without a region")
            regionMetas.push(region)
            leaders.push(leader ?? metapb.Peer.create())
          }
          return { regions: [...regions], regionMetas, leaders }
        }
      )
    ),
    byKey(pd, methods.BatchScanRegions, ({ containAllKeyRange, header, limit, ranges }, call) =>
      Effect.map(
        lookupsFor(scheduler, call, header, ranges.flatMap(boundsOf)).batchScanRegions(ranges, limit, {
          containAllKeyRange
        }),
        (regions) => ({ regions: [...regions] })
      )
    )
  ]
}
