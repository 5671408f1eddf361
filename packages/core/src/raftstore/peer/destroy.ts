/**
 * Destroys a peer of this store: a conf change removed it, a newer peer of its region replaces it here, or the peer has learned
 * from another peer or the scheduler that it is no member any more.
 *
 *   `destroyLater` is called, or the peer applies its own removal
 *     ─▶ one synced engine batch writes the tombstone and deletes apply state, staged snapshot and data. The data of a large
 *        region is deleted later, because deleting it at once would delay all other regions
 *     ─▶ the peer is removed from the store's maps, and its requests are answered
 *     ─▶ its log is deleted at the end of the same pass, so before a new peer of the region can be created
 *     ─▶ a worker deletes the data of a large region in slices. Until it has finished, snapshots that overlap the range are
 *        rejected. After a crash the next start finds data that no region owns, and continues
 *
 * The source of a merge is destroyed by its target, which keeps the data (`DestroyOrder.isByTarget`).
 *
 * If the store crashes before the batch is written, the peer is unchanged. If it crashes later, its next start finds the
 * tombstone and deletes the log. The tombstone contains the peer id, so that a late message cannot create the peer again, and
 * the position of the conf change that removed it (docs/internals/decisions/0009-tombstones-reject-vote-requests.md).
 */

import type { KeyRange } from "@reefkv/engine"
import { metapb } from "@reefkv/wire"
import { Cause } from "effect"
import type { RegionError } from "../contract/RegionError.ts"
import { deleteOwnedData, ownedRange } from "../disk/ownedData.ts"
import type { ConfChangePosition } from "../disk/records.ts"
import { putTombstone } from "../disk/tombstone.ts"
import type { ApplyPass } from "../state/ApplyPass.ts"
import type { DestroyCause, DestroyOrder } from "../state/Lifecycle.ts"
import type { Peer } from "../state/Peer.ts"
import { undetermined } from "../state/proposals.ts"
import type { StoreState } from "../state/StoreState.ts"
import { rangeOf } from "./directSnapshot.ts"
import { regionNotFound } from "./requestChecks.ts"

/**
 * Marks the peer for destruction. The loop destroys it in this pass, or after a worker has finished applying its
 * snapshot. Until then the peer gets no messages.
 */
export const destroyLater = (
  store: StoreState,
  peer: Peer,
  cause: DestroyCause,
  order: Pick<DestroyOrder, "epoch" | "removal" | "mergedInto">
): void => {
  if (peer.destroyed || peer.destroyOrder !== undefined) return
  peer.life.orderDestruction({ cause, ...order })
  store.touch(peer)
}

/** Up to this size, a destroyed peer's data is deleted in the tombstone's batch. A worker deletes larger regions. */
export const inlineDeleteBytesMax = 1024 * 1024

/**
 * Adds the tombstone to the batch, together with the deletion of the peer's records and data.
 *
 * - `owned`: the regions whose data is deleted. There are two if a snapshot was giving the peer another range.
 * - `known`: the region to store in the tombstone. If it lists no peers, only the region id and `epoch` are stored.
 * - `removal`: the log position of the conf change that removed the peer. Known only if this peer, or the peer that
 *   reported the removal, has applied that conf change.
 */
export const writeTombstone = (
  store: StoreState,
  pass: ApplyPass,
  peer: Peer,
  owned: ReadonlyArray<metapb.Region>,
  known: metapb.Region,
  epoch: metapb.RegionEpoch,
  removal: ConfChangePosition | undefined
): void => {
  const { batch } = pass
  peer.life.beginDeleting()
  for (const region of owned) {
    const range = ownedRange(region)
    if (range === undefined) continue
    store.outgoing.onClearing(region)
    if (peer.size.bytes <= inlineDeleteBytesMax) deleteOwnedData(store.engine, batch, range)
    else pass.garbage.push(range)
  }
  const remembered =
    known.peers.length > 0 ? known : metapb.Region.create({ id: peer.regionId, regionEpoch: { ...epoch } })
  putTombstone(batch, {
    region: remembered,
    removedPeerId: peer.id,
    removal,
    mergedInto: peer.destroyOrder?.mergedInto
  })
  pass.sync = true
}

// ---- garbage

/** A worker deletes the data of a range that no peer owns. If the store stops before that, its next start calls this again. */
export const startClearing = (store: StoreState, range: KeyRange): void => {
  store.garbage.add(range)
  store.offLoop(store.services.workers.clearGarbage, range, (answer) => {
    if (answer._tag === "Done") store.garbage.delete(range)
    else if (answer._tag === "Failed") throw Cause.squash(answer.cause)
    else if (answer.reason === "overflow") startClearing(store, range)
  })
}

/**
 * Removes the peer from the store's maps and answers its requests. Called once its tombstone is durable. A second call
 * does nothing.
 */
export const publishDestroyed = (store: StoreState, peer: Peer, cause: DestroyCause): void => {
  if (peer.destroyed) return
  store.regions.remove(peer, cause)
  // In earlier states the stream's end clears the range of a direct snapshot, and in later ones `writeTombstone` does.
  const snapshot = store.incoming.get(peer.regionId)
  if (snapshot?.isDirect && snapshot.progress.state === "staged") startClearing(store, rangeOf(snapshot.region))
  store.incoming.onDestroyed(peer.regionId)
  store.logDestroys.push(peer.regionId)
  store.damagedRegionIds.delete(peer.regionId)
  store.servedDamage.delete(peer.regionId)
  store.askedOwners.delete(peer.id)
  store.checks.forget(peer.regionId)
  store.commitsDue.delete(peer)
  refuseAll(store, peer, regionNotFound(peer.regionId), "the peer was removed while the write was under way")
  store.counters.peersDestroyed++
}

/** Answers all requests that wait at the peer: with UndeterminedResult if they were proposed, otherwise with `error`. */
export const refuseAll = (store: StoreState, peer: Peer, error: RegionError, why: string): void => {
  const { answers } = store
  for (const write of peer.pendingWrites ?? []) answers.refuseWrite(write, error)
  peer.pendingWrites = undefined
  for (const one of peer.held ?? []) answers.add<never>(one.answer, error)
  peer.held = undefined
  peer.proposals.clear(undetermined(why), answers)
  peer.reads.clear(error, answers)
  const split = peer.pendingSplit
  if (split !== undefined) {
    peer.pendingSplit = undefined
    if (split.caller !== undefined) answers.add(split.caller.answer, error)
  }
}
