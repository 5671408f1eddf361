/**
 * Region lookups by key, id and range. If a region does not exist, the reply has no region and no error, and the client
 * asks again.
 */

import type { Binding } from "@reefkv/grpc"
import { metapb, type pdpb, services } from "@reefkv/wire"
import { Effect } from "effect"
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

const boundsOf = ({ endKey, startKey }: pdpb.KeyRange) => [startKey, endKey].filter(({ length }) => length > 0)

export const regionBindings = (pd: PdContext): ReadonlyArray<Binding> => {
  const { scheduler } = pd
  const { methods } = services.PD
  return [
    pdUnary(pd, methods.GetRegion, ({ header, regionKey }, call) =>
      Effect.map(lookupsFor(scheduler, call, header, [regionKey]).getRegion(regionKey), found)
    ),
    pdUnary(pd, methods.GetPrevRegion, ({ header, regionKey }, call) =>
      Effect.map(lookupsFor(scheduler, call, header, [regionKey]).getPrevRegion(regionKey), found)
    ),
    pdUnary(pd, methods.GetRegionByID, ({ header, regionId }, call) =>
      Effect.map(lookupsFor(scheduler, call, header, [], [regionId]).getRegionById(regionId), found)
    ),
    pdUnary(pd, methods.ScanRegions, ({ endKey, header, limit, startKey }, call) =>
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
    pdUnary(pd, methods.BatchScanRegions, ({ containAllKeyRange, header, limit, ranges }, call) =>
      Effect.map(
        lookupsFor(scheduler, call, header, ranges.flatMap(boundsOf)).batchScanRegions(ranges, limit, {
          containAllKeyRange
        }),
        (regions) => ({ regions: [...regions] })
      )
    )
  ]
}
