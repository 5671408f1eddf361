/**
 * Destroys the source region of a merge on one store (command/merge/prepare.ts describes the whole merge). That happens
 * in one of three ways:
 *
 * - The local replica of the target applies CommitMerge, and keeps the source's data.
 * - The local replica of the target receives a snapshot that names the source, and replaces the source's data.
 * - The store has no replica of the target that will do either. The source then remains until another store answers one
 *   of its messages with a tombstone, or until newer regions have all its keys (stalePeer.ts).
 *
 * In the first two cases, the source's tombstone and the target's new state are written in one engine batch.
 * `mergeOutcome` relies on that.
 */
import { EngineError } from "@reefkv/engine"
import { epochOf, findPeerById, isEpochStale, type metapb, type RegionId, raft_serverpb, sameEpoch } from "@reefkv/wire"
import { type RegionState, readRegionState } from "../disk/records.ts"
import type { Tombstone } from "../disk/tombstone.ts"
import { orFailedRead } from "../disk/unreadable.ts"
import type { Peer } from "../state/Peer.ts"
import type { StoreState } from "../state/StoreState.ts"
import { destroyLater, publishDestroyed } from "./destroy.ts"

/**
 * The state of a merge, judged by this store's replica of the target and the epoch that PrepareMerge recorded.
 *
 * - `open`: the target is healthy and has the recorded epoch.
 * - `failed`: the target has a newer epoch, but the source still exists. So the entry that changed the epoch was not
 *   this merge's CommitMerge, and a later CommitMerge would have no effect.
 * - `targetGone`: the target was destroyed before it reached a newer epoch. A peer of the target that was created later
 *   proves nothing, because its snapshot may be several merges ahead.
 * - `unknown`: the target is behind, damaged, or being destroyed, or its record cannot be read.
 */
export type MergeOutcome = "open" | "failed" | "targetGone" | "unknown"

/** What this store knows about a merge into `target`, whose source has a peer here. */
export const mergeOutcome = (store: StoreState, target: metapb.Region): MergeOutcome => {
  const hasLeft = (region: metapb.Region): boolean =>
    region.peers.length > 0 && isEpochStale(epochOf(target), epochOf(region))
  const local = recordedPeer(store, target)
  if (local === undefined) {
    const state = orFailedRead(() => readRegionState(store.engine.latest, target.id))
    if (state instanceof EngineError) return "unknown"
    const isRecorded = state?.kind === "Tombstone" && findPeerById(target, state.removedPeerId) !== undefined
    return isRecorded && hasLeft(state.region) ? "failed" : "targetGone"
  }
  if (hasLeft(local.region)) return "failed"
  return isRunning(local) && sameEpoch(epochOf(local.region), epochOf(target)) ? "open" : "unknown"
}

/** Returns this store's peer of the target region, but only if its peer id is listed in `target`. */
const recordedPeer = (store: StoreState, target: metapb.Region): Peer | undefined => {
  const peer = store.peers.get(target.id)
  return peer !== undefined && findPeerById(target, peer.id) !== undefined ? peer : undefined
}

const isRunning = (peer: Peer): boolean =>
  peer.isInitialized && peer.damaged === undefined && peer.destroyOrder === undefined

// ---- destruction by the target

/**
 * Marks the source as merged, so that it gets no more messages and applies no more entries. Returns its tombstone,
 * which the caller must write.
 */
export const takeSource = (source: Peer, target: metapb.Region): Tombstone => {
  source.life.orderDestruction({ cause: "merged", epoch: epochOf(source.region), mergedInto: target, isByTarget: true })
  return { region: source.region, removedPeerId: source.id, mergedInto: target }
}

/**
 * Returns why a target's snapshot that replaces this source must wait, or undefined if it may proceed. It must wait
 * while another worker may be writing or deleting the source's keys.
 */
export const whyNotReplaceSource = (store: StoreState, sourceId: RegionId | undefined): string | undefined => {
  if (sourceId === undefined) return undefined
  const isBusy = store.incoming.get(sourceId) !== undefined || store.peers.get(sourceId)?.destroyOrder !== undefined
  return isBusy ? `region ${sourceId}, which has merged into it, is being replaced or removed` : undefined
}

/**
 * Finishes the destruction of the source, after a worker has tried to apply the target's snapshot. If the worker
 * failed, the source is destroyed like any other peer.
 */
export const endReplacedSource = (store: StoreState, source: Peer, isReplaced: boolean): void => {
  if (isReplaced) publishDestroyed(store, source, "merged")
  else if (source.destroyOrder !== undefined) {
    source.life.orderDestruction({ ...source.destroyOrder, isByTarget: false })
    store.touch(source)
  }
}

/**
 * True while a snapshot is being applied to a frozen region that will merge into this peer. This peer must not apply
 * entries meanwhile, because CommitMerge would take over half-replaced data.
 */
export const isSourceBeingReplaced = (store: StoreState, peer: Peer): boolean =>
  store.incoming.size > 0 &&
  store.incoming
    .reservations()
    .some(
      ({ regionId }) =>
        store.incoming.stateOf(regionId) === "applying" &&
        store.peers.get(regionId)?.freeze?.target.id === peer.regionId
    )

// ---- a source that no local target takes over

/** If the region has merged into another one, notifies the sender of the message and returns true. */
export const answerIfMerged = (
  store: StoreState,
  state: RegionState | undefined,
  { fromPeer, toPeer }: raft_serverpb.RaftMessage
): boolean => {
  if (state?.mergedInto === undefined || fromPeer === undefined) return false
  const { id: regionId, regionEpoch } = state.region
  store.send(
    fromPeer.storeId,
    raft_serverpb.RaftMessage.create({
      regionId,
      fromPeer: toPeer,
      toPeer: fromPeer,
      regionEpoch,
      isTombstone: true,
      mergeTarget: state.mergedInto
    })
  )
  return true
}

/**
 * Handles another store's report that the peer's region has merged. The peer is destroyed, unless the local replica of
 * the target will still need its data. `mergedInto` is undefined if the peer may have been removed from a region that
 * still exists. Its tombstone must then not report a merge to the region's members.
 */
export const onMergedElsewhere = (store: StoreState, peer: Peer, mergedInto: metapb.Region | undefined): void => {
  const { freeze } = peer
  const target = freeze && recordedPeer(store, freeze.target)
  if (freeze && target && isRunning(target) && mergeOutcome(store, freeze.target) !== "failed") return
  destroyLater(store, peer, "merged", { epoch: epochOf(peer.region), mergedInto })
}
