/**
 * The end of a merge's source on one store (command/merge/prepare.ts has the whole merge). It is destroyed in one of three ways:
 *
 * - The local target applies CommitMerge, and keeps the data.
 * - The local target receives a snapshot that names the source, and replaces the data.
 * - The store has no target that will do either. The source is left over, until the tombstone of another replica answers it.
 *
 * In the first two the source's tombstone and the target's new state are one engine batch. `mergeOutcome` relies on that.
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
 * - `open`: the local target is healthy and has the recorded epoch.
 * - `failed`: it has left that epoch, and the source is still here. So the entry that changed the epoch was not this merge's
 *   CommitMerge, and no later one can be.
 * - `targetGone`: it was destroyed without having left that epoch. A newer peer of the target proves nothing: its snapshot may be
 *   several merges ahead.
 * - `unknown`: it is behind, damaged, or being destroyed, or its record cannot be read.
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

/** This store's peer of the target, if it is the one that `target` lists. */
const recordedPeer = (store: StoreState, target: metapb.Region): Peer | undefined => {
  const peer = store.peers.get(target.id)
  return peer !== undefined && findPeerById(target, peer.id) !== undefined ? peer : undefined
}

const isRunning = (peer: Peer): boolean =>
  peer.isInitialized && peer.damaged === undefined && peer.destroyOrder === undefined

// ---- by the target

/** From now on the source gets no messages and applies no entries. The caller writes the tombstone that is returned. */
export const takeSource = (source: Peer, target: metapb.Region): Tombstone => {
  source.destroyOrder = { cause: "merged", epoch: epochOf(source.region), mergedInto: target, isByTarget: true }
  return { region: source.region, removedPeerId: source.id, mergedInto: target }
}

/** The reason why a snapshot that names this source must wait: another worker may write or delete the source's keys. */
export const whyNotReplaceSource = (store: StoreState, sourceId: RegionId | undefined): string | undefined => {
  if (sourceId === undefined) return undefined
  const isBusy = store.incoming.get(sourceId) !== undefined || store.peers.get(sourceId)?.destroyOrder !== undefined
  return isBusy ? `region ${sourceId}, which has merged into it, is being replaced or removed` : undefined
}

/** The worker that applied the target's snapshot has ended. If it failed, the source is destroyed like any other peer. */
export const endReplacedSource = (store: StoreState, source: Peer, isReplaced: boolean): void => {
  if (isReplaced) publishDestroyed(store, source, "merged")
  else if (source.destroyOrder !== undefined) {
    source.destroyOrder = { ...source.destroyOrder, isByTarget: false }
    store.touch(source)
  }
}

/**
 * True while a snapshot replaces the data of a frozen source of this peer. The peer then applies no entries: CommitMerge would take
 * over half of the data.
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

// ---- left over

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

/** Another store reports that the peer's region has merged. The peer stays if the local target will need its data. */
export const onMergedElsewhere = (store: StoreState, peer: Peer, mergedInto: metapb.Region): void => {
  const { freeze } = peer
  const target = freeze && recordedPeer(store, freeze.target)
  if (freeze && target && isRunning(target) && mergeOutcome(store, freeze.target) !== "failed") return
  destroyLater(store, peer, "merged", { epoch: epochOf(peer.region), mergedInto })
}
