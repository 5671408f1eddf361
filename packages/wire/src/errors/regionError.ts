/**
 * Constructors for errorpb.Error, with which a store rejects a request to a region.
 *
 * Clients act on the field that is set and show `message`, so each message says what was expected and what was found. Keys in
 * these errors are in the form of region bounds (keys/codec.ts), because clients decode them like the regions of PD.
 *
 * Two errors are expensive for clients: after `serverIsBusy` they wait for seconds, and some give up; `raftEntryTooLarge` is
 * returned to the user without a retry.
 */
import { Error as RegionError } from "../generated/errorpb.ts"
import type { Peer, Region, RegionEpoch } from "../generated/metapb.ts"
import type { PeerId, RegionId, StoreId } from "../ids.ts"
import { printable } from "../keys/bytes.ts"
import { formatEpoch, formatPeer, formatRegion } from "../region.ts"

export type { Error as RegionError } from "../generated/errorpb.ts"

/** This peer is not the leader. Without `leader` the client tries the next peer after a short wait. */
export function notLeader(regionId: RegionId, leader?: Peer): RegionError {
  const who = leader === undefined ? "no leader is known" : `the leader is peer ${formatPeer(leader)}`
  return RegionError.create({
    message: `this peer does not lead region ${regionId}; ${who}`,
    notLeader: { regionId, leader }
  })
}

/** The store has no peer of the region: it was moved, merged, or never here. */
export function regionNotFound(regionId: RegionId): RegionError {
  return RegionError.create({
    message: `region ${regionId} is not found on this store`,
    regionNotFound: { regionId }
  })
}

/** `key`, in the form of region bounds, is outside the region of the request. */
export function keyNotInRegion(key: Uint8Array, region: Region): RegionError {
  return RegionError.create({
    message: `key ${printable(key)} is not in ${formatRegion(region)}`,
    keyNotInRegion: { key, regionId: region.id, startKey: region.startKey, endKey: region.endKey }
  })
}

/**
 * The region has changed since the client loaded it. `currentRegions` must be all regions that now cover its old range, so
 * that the client can continue without PD. An empty list means unknown: the client asks PD.
 */
export function epochNotMatch(
  currentRegions: readonly Region[],
  request?: { readonly regionId: RegionId; readonly epoch: RegionEpoch | undefined }
): RegionError {
  const sent = request === undefined ? "" : `, the request has region ${request.regionId} ${formatEpoch(request.epoch)}`
  const now = currentRegions.length === 0 ? "unknown" : currentRegions.map(formatRegion).join(", ")
  return RegionError.create({
    message: `the epoch does not match: now ${now}${sent}`,
    epochNotMatch: { currentRegions: [...currentRegions] }
  })
}

/** The store is overloaded and has not started the request. The client waits `backoffMs` before it tries again. */
export function serverIsBusy(
  reason: string,
  wait: { readonly backoffMs?: number; readonly estimatedWaitMs?: number } = {}
): RegionError {
  return RegionError.create({
    message: `the store is busy: ${reason}`,
    serverIsBusy: {
      reason,
      backoffMs: wait.backoffMs ?? 0,
      estimatedWaitMs: wait.estimatedWaitMs ?? 0,
      appliedIndex: 0
    }
  })
}

/** The proposal was dropped and will never be applied: the term has changed, or another entry has its log index. */
export function staleCommand(detail = "the term changed"): RegionError {
  return RegionError.create({
    message: `the command is stale and was not applied: ${detail}`,
    staleCommand: {}
  })
}

/** The request was sent to another store; the client should read the store's address again. */
export function storeNotMatch(requestStoreId: StoreId, actualStoreId: StoreId): RegionError {
  return RegionError.create({
    message: `the request is for store ${requestStoreId}, this is store ${actualStoreId}`,
    storeNotMatch: { requestStoreId, actualStoreId }
  })
}

/** The proposal is larger than the limit of one Raft entry. Clients do not retry it: the user must write less at once. */
export function raftEntryTooLarge(regionId: RegionId, entryBytes: number, entryBytesMax: number): RegionError {
  return RegionError.create({
    message: `a raft entry of region ${regionId} takes ${entryBytes} bytes, the limit is ${entryBytesMax}`,
    raftEntryTooLarge: { regionId, entrySize: entryBytes }
  })
}

export function readIndexNotReady(regionId: RegionId, reason: string): RegionError {
  return RegionError.create({
    message: `region ${regionId} cannot serve a read index yet: ${reason}`,
    readIndexNotReady: { reason, regionId }
  })
}

export function proposalInMergingMode(regionId: RegionId): RegionError {
  return RegionError.create({
    message: `region ${regionId} is merging and takes no requests`,
    proposalInMergingMode: { regionId }
  })
}

/** The peer exists but has no data yet. */
export function regionNotInitialized(regionId: RegionId): RegionError {
  return RegionError.create({
    message: `region ${regionId} is not initialized on this store yet`,
    regionNotInitialized: { regionId }
  })
}

export function diskFull(storeIds: readonly StoreId[], reason: string): RegionError {
  return RegionError.create({
    message: `the disk is full on store ${storeIds.join(", ")}: ${reason}`,
    diskFull: { storeId: [...storeIds], reason }
  })
}

/**
 * The store has a different peer of the region than the request names, because the region has since been moved away and
 * back.
 */
export function mismatchPeerId(requestPeerId: PeerId, storePeerId: PeerId): RegionError {
  return RegionError.create({
    message: `the request is for peer ${requestPeerId}, this store has peer ${storePeerId}`,
    mismatchPeerId: { requestPeerId, storePeerId }
  })
}

/** The write was proposed, and it is unknown whether it will be applied. Clients must not retry it. */
export function undeterminedResult(detail: string): RegionError {
  const message = `the result is undetermined: ${detail}`
  return RegionError.create({ message, undeterminedResult: { message } })
}

/** The deadline passed before the request had any effect. Do not change the text: clients recognise this error by it. */
export function deadlineExceeded(): RegionError {
  return RegionError.create({ message: "Deadline is exceeded" })
}

/** Any other error, with a message only. Clients try another peer and then ask PD. */
export function otherRegionError(message: string): RegionError {
  return RegionError.create({ message })
}
