/** Carries out a recovery plan by calling the `recoverypb.Recovery` service of the stores. */
import { fromHex, metapb, recoverypb, services } from "@reefkv/wire"
import { Effect } from "effect"
import type { PdStore } from "../pdFormats.ts"
import type { ClusterAccess } from "./ClusterAccess.ts"
import type { Held, Kept, Lost } from "./plan.ts"

const ANSWER_MS = 10_000
const { methods } = services.Recovery

/**
 * Undefined if the store made the change. Otherwise it holds the reason for the refusal and whether the refusal is
 * temporary.
 */
export type Outcome = { readonly reason: string; readonly isTemporary: boolean } | undefined

const outcomeOf = ({ isTemporary, refusal, region }: recoverypb.RecoveryResponse): Outcome =>
  region === undefined ? { reason: refusal, isTemporary } : undefined

export const storeRequests = (access: ClusterAccess, clusterId: bigint) => ({
  keep: (store: PdStore, { end, epoch, needsNewId, nextEpoch, regionId, start, term, unusablePeerIds }: Kept) => {
    const request = recoverypb.KeepReplicaRequest.create({
      clusterId,
      regionId,
      epoch: metapb.RegionEpoch.create(epoch),
      nextEpoch: metapb.RegionEpoch.create(nextEpoch),
      term,
      needsNewId: needsNewId === true,
      unusablePeerIds: [...unusablePeerIds],
      startKey: fromHex(start),
      endKey: fromHex(end)
    })
    return Effect.map(access.call(store, methods.KeepReplica, request, ANSWER_MS), outcomeOf)
  },
  discard: (store: PdStore, { confVer, regionId, replica, version }: Held) => {
    const epoch = metapb.RegionEpoch.create({ confVer, version })
    const request = recoverypb.DiscardReplicaRequest.create({ clusterId, regionId, peerId: replica.peer_id, epoch })
    return Effect.map(access.call(store, methods.DiscardReplica, request, ANSWER_MS), outcomeOf)
  },
  create: (store: PdStore, { end, start, version }: Lost) => {
    const request = recoverypb.CreateRegionRequest.create({
      clusterId,
      startKey: fromHex(start),
      endKey: fromHex(end),
      version
    })
    return Effect.map(access.call(store, methods.CreateRegion, request, ANSWER_MS), outcomeOf)
  }
})
