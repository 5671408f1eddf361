/**
 * The target's entries of a merge, CommitMerge and AbortMerge (prepare.ts has the whole merge). Source: tikv raftstore
 * `exec_commit_merge`, `on_ready_commit_merge`.
 */
import { compareBytes, epochOf, type metapb, type RegionId, sameEpoch } from "@reefkv/wire"
import type { AdminCommand, CommandHeader } from "../../codec/commandCodec.ts"
import { CommandError } from "../../codec/commandCodec.ts"
import { beforeMerge, readLineage } from "../../disk/lineage.ts"
import { type Freeze, putDamage, putLastSource, putRegionState } from "../../disk/records.ts"
import { putTombstone } from "../../disk/tombstone.ts"
import { publishDestroyed } from "../../peer/destroy.ts"
import { heartbeatNow } from "../../peer/heartbeats.ts"
import { wake } from "../../peer/hibernate.ts"
import { mergeOutcome, takeSource } from "../../peer/mergeSource.ts"
import { epochNotMatch } from "../../peer/requestChecks.ts"
import type { AdminOutcome, AfterApply, ApplyPass, PeerApply } from "../../state/ApplyPass.ts"
import type { Peer } from "../../state/Peer.ts"
import { RegionSize } from "../../state/regionSize.ts"
import type { StoreState } from "../../state/StoreState.ts"
import { proposeAdmin } from "../propose.ts"
import { startSplitCheck } from "../split.ts"

/**
 * Proposes an entry of a merge, and returns its index. Returns undefined if the entry was not proposed, for example
 * because an earlier merge entry or a split is not applied yet.
 */
export const proposeMergeStep = (store: StoreState, peer: Peer, step: AdminCommand): number | undefined => {
  if (peer.rangeChanges.hasUnapplied(peer.appliedIndex)) return undefined
  wake(store, peer)
  const index = proposeAdmin(store, peer, step, store.nowMs + store.config.requestTimeoutMs, () => {})
  if (index !== undefined) peer.onRangeChangeProposed(index)
  return index
}

/**
 * Handles the request of the source's leader to decide the merge: the target's leader proposes CommitMerge or
 * AbortMerge. `isConfirmed` is true if all replicas of the source are frozen.
 */
export const onDecisionWanted = (
  store: StoreState,
  sourceId: RegionId,
  { index, target }: Freeze,
  isConfirmed: boolean
): void => {
  const peer = store.peers.get(target.id)
  if (peer === undefined || !peer.isLeader || mergeOutcome(store, target) !== "open") return
  const source = store.peers.get(sourceId)
  const commits = isConfirmed && source?.freeze?.index === index && source.damaged === undefined
  proposeMergeStep(
    store,
    peer,
    commits ? { type: "commitMerge", source: source.region, freezeIndex: index } : { type: "abortMerge", sourceId }
  )
}

/**
 * Extends the target by the source's range. The new version is higher than the versions of both regions, so that the
 * scheduler and clients drop the source. The batch is synced, because it contains the source's tombstone, and because
 * the entry cannot be applied twice.
 */
export const applyCommitMerge = (
  store: StoreState,
  pass: ApplyPass,
  apply: PeerApply,
  header: CommandHeader,
  commit: Extract<AdminCommand, { type: "commitMerge" }>
): AdminOutcome => {
  const before = apply.region
  if (!sameEpoch(header.epoch, epochOf(before))) return { result: epochNotMatch(store, before, header.epoch.version) }
  const source = store.peers.get(commit.source.id)
  // Every replica of the source has confirmed that it is frozen. If the local replica is not frozen, it was halted at
  // startup, or the data directory was replaced by an older copy.
  if (source?.freeze?.index !== commit.freezeIndex || source.destroyOrder !== undefined) {
    throw new CommandError({ message: `region ${commit.source.id} merges into it, but has no frozen replica here` })
  }
  const isLeft = compareBytes(source.region.startKey, before.startKey) < 0
  const { confVer, version } = epochOf(before)
  const region: metapb.Region = {
    ...before,
    ...(isLeft ? { startKey: source.region.startKey } : { endKey: source.region.endKey }),
    regionEpoch: { confVer, version: Math.max(version, epochOf(source.region).version) + 1 }
  }
  const { latest } = store.engine
  apply.lineage = beforeMerge(
    apply.lineageIn(latest),
    readLineage(latest, source.region, source),
    epochOf(region).version
  )
  putTombstone(pass.batch, takeSource(source, region))
  putRegionState(pass.batch, { kind: "Normal", region, removedPeerId: 0 })
  putLastSource(pass.batch, region.id, source.regionId)
  pass.sync = true
  apply.region = region
  apply.after.push({ type: "commitMerge", region, source })
  if (source.damaged !== undefined) {
    const message = `it has taken over a damaged replica of region ${source.regionId}: ${source.damaged}`
    putDamage(pass.batch, region.id, message)
    apply.after.push({ type: "damaged", message })
  }
  return { result: { _tag: "AdminDone", regions: [region] }, stop: true }
}

export const publishCommitMerge = (
  store: StoreState,
  peer: Peer,
  { region, source }: Extract<AfterApply, { type: "commitMerge" }>
): void => {
  publishDestroyed(store, source, "merged")
  store.regions.change(peer, region, "grown")
  peer.size = RegionSize.sum(peer.size, source.size)
  peer.tombstoneResends = [...peer.tombstoneResends, ...source.tombstoneResends]
  store.counters.mergesCommitted++
  store.emit({ type: "MergeCommitted", storeId: store.storeId, regionId: region.id, source: source.region, region })
  if (!peer.isLeader) return
  heartbeatNow(store, peer)
  // Measure the merged region, because the next merge needs its true size. The local replica of the source may have
  // been a follower, whose size estimate never shrinks.
  startSplitCheck(store, peer, "size")
  peer.report.nextMs = Math.min(peer.report.nextMs, store.nowMs + store.config.splitCheckIntervalMs)
}

export const applyAbortMerge = (
  store: StoreState,
  pass: ApplyPass,
  apply: PeerApply,
  header: CommandHeader,
  { sourceId }: Extract<AdminCommand, { type: "abortMerge" }>
): AdminOutcome => {
  const { confVer, version } = epochOf(apply.region)
  if (!sameEpoch(header.epoch, { confVer, version })) {
    return { result: epochNotMatch(store, apply.region, header.epoch.version) }
  }
  const region = { ...apply.region, regionEpoch: { confVer, version: version + 1 } }
  putRegionState(pass.batch, { kind: "Normal", region, removedPeerId: 0 })
  apply.region = region
  apply.after.push({ type: "abortMerge", region, sourceId })
  return { result: { _tag: "AdminDone", regions: [region] } }
}

export const publishAbortMerge = (
  store: StoreState,
  peer: Peer,
  { region, sourceId }: Extract<AfterApply, { type: "abortMerge" }>
): void => {
  store.regions.change(peer, region, "epoch")
  peer.size.onMembersChanged(store.nowMs)
  store.counters.mergesAborted++
  const { version } = epochOf(region)
  store.emit({ type: "MergeAborted", storeId: store.storeId, regionId: region.id, sourceId, version })
  heartbeatNow(store, peer)
}
