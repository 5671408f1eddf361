/**
 * Groups the regions that have a problem by problem. This takes one pass over all regions, and a region whose stores
 * are all healthy costs little.
 *
 * A region has a quorum if more than half of its voters are not halted and are on stores that send heartbeats. In a
 * joint state this must hold for the old and for the new voters. The quorum cannot be judged from the region's own
 * heartbeats, because a region without a quorum has no leader that sends them.
 */
import { confStateOf, isQuorum } from "@reefkv/core"
import type { metapb, pdpb, RegionId, StoreId } from "@reefkv/wire"
import { isVoter, type RegionInfo } from "../cluster/RegionInfo.ts"
import { isDamagedPeer, isForgottenPeer, isTombstone, type StoreInfo } from "../cluster/StoreInfo.ts"
import type { Liveness } from "../contract/SchedulerService.ts"

export const problemRegionsMax = 100

/** The regions with one problem, and the stores that cause it. */
export class Affected {
  total = 0
  readonly regionIds: Array<RegionId> = []
  private readonly storeIds = new Set<StoreId>()
  add(regionId: RegionId, storeIds: ReadonlyArray<StoreId>): void {
    this.total++
    if (this.regionIds.length < problemRegionsMax) this.regionIds.push(regionId)
    for (const id of storeIds) this.storeIds.add(id)
  }
  get stores(): ReadonlyArray<StoreId> {
    return [...this.storeIds].sort((a, b) => a - b)
  }
}

/** True if the replicas on the stores other than `lost` are a quorum. */
export const hasQuorum = (peers: ReadonlyArray<metapb.Peer>, lost: ReadonlyArray<StoreId>): boolean =>
  lost.length === 0 ||
  isQuorum(confStateOf({ peers }), (id) => peers.some((peer) => peer.id === id && !lost.includes(peer.storeId)))

/**
 * True if the region can still serve requests when its damaged replicas are counted as voters. It needs a quorum, and
 * also a voter that can serve requests as the leader. If the leader is damaged and rejects requests, it has failed to
 * transfer its leadership, for example because the intact replica needs a snapshot. The region then serves nothing.
 */
const servesWithDamagedVoters = (
  peers: ReadonlyArray<metapb.Peer>,
  lost: ReadonlyArray<StoreId>,
  voting: ReadonlyMap<StoreId, pdpb.DamagedVoter>
): boolean => {
  if ([...voting.values()].some(({ isLeader, isServing }) => isLeader && !isServing)) return false
  const canServe = ({ storeId }: metapb.Peer): boolean => voting.get(storeId)?.isServing ?? !lost.includes(storeId)
  const absent = lost.filter((storeId) => !voting.has(storeId))
  return peers.filter(isVoter).some(canServe) && hasQuorum(peers, absent)
}

export const findRegionProblems = (
  regions: Iterable<RegionInfo>,
  stores: ReadonlyArray<StoreInfo>,
  livenessOf: (store: StoreInfo) => Liveness,
  wanted: { readonly replicas: number; readonly voters: number },
  /** True for a store that counts for a quorum although it is not alive, as in `Verdict.servesDespiteFault`. */
  servesDespiteFault: (storeId: StoreId) => boolean = () => false
) => {
  const noQuorum = new Affected()
  /**
   * The regions without a quorum, and also the regions whose quorum depends on damaged replicas. None of these regions
   * can afford to lose another replica.
   */
  const noIntactQuorum = new Affected()
  const down = new Affected()
  const damaged = new Affected()
  const damagedAlone = new Affected()
  const forgotten = new Affected()
  const missing = new Affected()
  const unreported = new Affected()
  /** The regions without a quorum or without an intact copy. The scheduler cannot change them, whatever stores it has. */
  const beyondRepair = new Set<RegionId>()
  const isSilent = (store: StoreInfo): boolean => isTombstone(store) || livenessOf(store) !== "alive"
  /** The stores on which a replica may be lost. With `isSilent`, all replicas of the store count as lost. */
  const suspects = new Map<StoreId, { readonly store: StoreInfo; readonly isSilent: boolean }>()
  for (const store of stores) {
    const mayHaveDamage = store.damage.size > 0 || isForgottenPeer(store, 0)
    if (isSilent(store) || mayHaveDamage) suspects.set(store.meta.id, { store, isSilent: isSilent(store) })
  }
  const joined = new Set(stores.map(({ meta }) => meta.id))
  const isUnknown = ({ storeId }: metapb.Peer): boolean => !joined.has(storeId)
  /** Stores that have replicas and have not registered. That happens after the scheduler has lost its data. */
  const unknownStores = new Set<StoreId>()
  const onLost = (region: RegionInfo): boolean => {
    const { id, peers } = region.meta
    // A region's only voter keeps serving the data that it can still read.
    const voters = peers.filter(isVoter)
    const onlyVoter = voters.length === 1 ? voters[0] : undefined
    const corrupt: Array<StoreId> = []
    /**
     * The stores that have reported this region's replica as damaged. One report is enough for a warning, although a
     * removal needs two.
     */
    const reported: Array<StoreId> = []
    const older: Array<StoreId> = []
    const silent: Array<StoreId> = []
    /** The corrupt replicas that still vote, by store. */
    const voting = new Map<StoreId, pdpb.DamagedVoter>()
    for (const { id: peerId, storeId } of peers) {
      if (!joined.has(storeId)) {
        unknownStores.add(storeId)
        silent.push(storeId)
      }
      const suspect = suspects.get(storeId)
      if (suspect === undefined) continue
      const isForgotten = isForgottenPeer(suspect.store, peerId)
      if (!isForgotten && suspect.store.damage.get(id)?.peerId === peerId) {
        if (peerId === onlyVoter?.id) damagedAlone.add(id, [storeId])
        else reported.push(storeId)
      }
      if (isForgotten) older.push(storeId)
      else if (peerId !== onlyVoter?.id && isDamagedPeer(suspect.store, id, peerId)) {
        corrupt.push(storeId)
        const voter = suspect.store.damage.get(id)?.voter
        if (voter !== undefined && (!suspect.isSilent || servesDespiteFault(storeId))) voting.set(storeId, voter)
      } else if (suspect.isSilent) silent.push(storeId)
    }
    if (reported.length > 0) damaged.add(id, reported)
    if (older.length > 0) forgotten.add(id, older)
    const lost = [...silent.filter((storeId) => !servesDespiteFault(storeId)), ...corrupt, ...older]
    const hasIntactQuorum = hasQuorum(peers, lost)
    if (!hasIntactQuorum) noIntactQuorum.add(id, lost)
    const isServing = hasIntactQuorum || servesWithDamagedVoters(peers, lost, voting)
    if (!isServing || (onlyVoter !== undefined && suspects.get(onlyVoter.storeId)?.store.damage.has(id) === true)) {
      beyondRepair.add(id)
    }
    if (!isServing) noQuorum.add(id, lost)
    else if (silent.length > 0) down.add(id, silent)
    return !isServing || silent.length > 0
  }
  for (const region of regions) {
    const { id, peers } = region.meta
    const isKnown = (suspects.size > 0 || peers.some(isUnknown)) && onLost(region)
    if (!isKnown && region.downPeers.length > 0) {
      down.add(
        id,
        region.downPeers.flatMap(({ peer }) => (peer === undefined ? [] : [peer.storeId]))
      )
    }
    let voters = 0
    for (const peer of peers) if (isVoter(peer)) voters++
    if (peers.length < wanted.replicas || voters < wanted.voters) missing.add(id, [])
    if (!region.reported) unreported.add(id, [])
  }
  return {
    noQuorum,
    noIntactQuorum,
    down,
    damaged,
    damagedAlone,
    forgotten,
    missing,
    unreported,
    unknownStores,
    beyondRepair
  }
}
