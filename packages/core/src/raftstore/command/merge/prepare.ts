/**
 * The merge of a region (the source) into its neighbour (the target). Both have their replicas on the same stores, so
 * no data moves.
 *
 * 1. `startMerge`: the source's leader checks the merge request, and probes the stores of all replicas (rounds.ts).
 * 2. PrepareMerge, in the source's log, records the target's epoch and freezes the source: its data does not change any
 *    more.
 * 3. When EVERY replica has confirmed that it is frozen, the leader asks for CommitMerge. After a timeout it asks for
 *    AbortMerge.
 * 4. Both are entries of the target's log (commit.ts), and take effect only at the recorded epoch, which they raise. So
 *    the first entry that changes the target's epoch decides the outcome, which is the same on every replica.
 * 5. CommitMerge gives the source's range to the target and destroys the source (peer/mergeSource.ts). After any other
 *    entry a replica reports that the merge has failed, and RollbackMerge, in the source's log, ends the freeze.
 *
 * The source never rolls back on a timer: the target may have taken over its keys on another store. This file has the
 * source's entries. Source: tikv raftstore `exec_prepare_merge`, `exec_rollback_merge`.
 *
 * Rejected: sending the source's missing entries inside CommitMerge, as TiKV does. The target's apply would have to
 * wait for them.
 *
 * Limits:
 *
 * - A source stays frozen while its target has no quorum.
 * - A source also stays frozen if one of its stores is lost, and the other stores lost their replica of the target
 *   before its epoch advanced.
 */
import { cloneRegion, epochOf, formatEpoch, type metapb, sameEpoch, whyNotMergeable } from "@reefkv/wire"
import type { AdminCommand, CommandHeader } from "../../codec/commandCodec.ts"
import type { AdminDone, Answer } from "../../contract/Router.ts"
import { type Freeze, putRegionState, readStoreIdent } from "../../disk/records.ts"
import { orFailedRead } from "../../disk/unreadable.ts"
import { heartbeatNow } from "../../peer/heartbeats.ts"
import { wake } from "../../peer/hibernate.ts"
import { epochNotMatch } from "../../peer/requestChecks.ts"
import type { AdminOutcome, AfterApply, ApplyPass, PeerApply } from "../../state/ApplyPass.ts"
import type { Peer } from "../../state/Peer.ts"
import type { StoreState } from "../../state/StoreState.ts"
import { answerIfFrozen, driveMerge, emitRefused, startProbe } from "./rounds.ts"

export const startMerge = (store: StoreState, peer: Peer, target: metapb.Region, answer: Answer<AdminDone>): void => {
  const isRepeated = peer.mergeRound?.target.id === target.id
  const message = isRepeated ? undefined : whyNotNow(store, peer, target)
  if (message !== undefined) {
    emitRefused(store, peer, target, message)
    store.answers.add(answer, { _tag: "Refused", message })
    return
  }
  // Use the store's own copy of the target region. It equals `target`, but does not share memory with the request.
  if (!isRepeated) startProbe(store, peer, store.regions.get(target.id)!)
  store.answers.add(answer, { _tag: "AdminDone", regions: [peer.region] })
}

const whyNotNow = (store: StoreState, peer: Peer, target: metapb.Region): string | undefined => {
  const local = store.peers.get(target.id)
  const api = orFailedRead(() => readStoreIdent(store.engine.latest)?.apiVersion ?? "V1")
  if (typeof api !== "string") return `store ${store.storeId} cannot read its records: ${api.message}`
  if (local === undefined || !local.isInitialized) {
    return whyNotMergeable(peer.region, target, api) ?? `store ${store.storeId} has no replica of region ${target.id}`
  }
  if (target.regionEpoch === undefined || !sameEpoch(target.regionEpoch, epochOf(local.region))) {
    return `region ${target.id} has epoch ${formatEpoch(local.region.regionEpoch)} on store ${store.storeId}, not ${formatEpoch(target.regionEpoch)}`
  }
  return whyNotMergeable(peer.region, local.region, api) ?? changeUnderWay(peer) ?? changeUnderWay(local)
}

const changeUnderWay = (peer: Peer): string | undefined => {
  const { raft, regionId } = peer
  if (peer.damaged !== undefined) return `the replica of region ${regionId} is damaged`
  // A mismatch that was found in the rows does not prevent a merge, because it moves to the target along with the rows.
  // A mismatch in the Raft log does, because the merge deletes the source's log.
  if (peer.mismatch?.error.groupId !== undefined) return `the Raft log of region ${regionId} has lost a write`
  if (peer.freeze !== undefined || peer.mergeRound !== undefined) return `region ${regionId} is in another merge`
  if (peer.pendingSplit !== undefined || peer.rangeChanges.hasUnapplied(peer.appliedIndex)) {
    return `region ${regionId} is changing its range`
  }
  if (!peer.isLeader) return undefined
  if (raft.hasPendingConf) return `region ${regionId} may be changing its members`
  return raft.leadTransferee === 0 ? undefined : `region ${regionId} is transferring its leadership`
}

/**
 * Freezes the source, and raises both its `version` and its `confVer`. So a write, split or conf change has no effect
 * if it was proposed before this entry was applied. The batch is synced, because the replica will confirm that it is
 * frozen, which must still be true after a power loss.
 */
export const applyPrepareMerge = (
  store: StoreState,
  pass: ApplyPass,
  apply: PeerApply,
  header: CommandHeader,
  { target }: Extract<AdminCommand, { type: "prepareMerge" }>
): AdminOutcome => {
  const { confVer, version } = epochOf(apply.region)
  if (!sameEpoch(header.epoch, { confVer, version })) {
    return { result: epochNotMatch(store, apply.region, header.epoch.version) }
  }
  pass.sync = true
  const freeze = { target: cloneRegion(target), index: apply.appliedIndex + 1 }
  return setFreeze(pass, apply, { confVer: confVer + 1, version: version + 1 }, target, freeze)
}

/** Unfreezes the source. A repeated or late entry has no effect. */
export const applyRollbackMerge = (
  pass: ApplyPass,
  apply: PeerApply,
  { freezeIndex }: Extract<AdminCommand, { type: "rollbackMerge" }>
): AdminOutcome => {
  const { freeze, region } = apply
  if (freeze?.index !== freezeIndex) return { result: { _tag: "AdminDone", regions: [region] } }
  const { confVer, version } = epochOf(region)
  return setFreeze(pass, apply, { confVer, version: version + 1 }, freeze.target, undefined)
}

const setFreeze = (
  pass: ApplyPass,
  apply: PeerApply,
  regionEpoch: metapb.RegionEpoch,
  target: metapb.Region,
  freeze: Freeze | undefined
): AdminOutcome => {
  const region = { ...apply.region, regionEpoch }
  apply.region = region
  apply.freeze = freeze
  putRegionState(pass.batch, { kind: "Normal", region, removedPeerId: 0, freeze })
  apply.after.push({ type: "freeze", region, targetId: target.id, freeze })
  return { result: { _tag: "AdminDone", regions: [region] }, stop: true }
}

export const publishFreeze = (
  store: StoreState,
  peer: Peer,
  { freeze, region, targetId }: Extract<AfterApply, { type: "freeze" }>
): void => {
  peer.life.setFreeze(freeze)
  peer.mergeRound = undefined
  store.regions.change(peer, region, "epoch")
  peer.size.onMembersChanged(store.nowMs)
  wake(store, peer)
  if (freeze === undefined) store.counters.mergesRolledBack++
  else store.counters.mergesPrepared++
  const type = freeze === undefined ? "MergeRolledBack" : "MergeFrozen"
  store.emit({ type, storeId: store.storeId, regionId: region.id, targetId, version: epochOf(region).version })
  heartbeatNow(store, peer)
  // Continue the merge now instead of at the next tick, because the region rejects requests until the merge has ended.
  if (peer.isLeader) driveMerge(store, peer)
  else if (peer.leader !== undefined) answerIfFrozen(store, peer, peer.leader)
}
