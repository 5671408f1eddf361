/**
 * What a store does before it is stopped, so that clients do not wait for an election:
 *
 *   transfer leaders ─▶ redirect clients ─▶ finish requests ─▶ ready: the scope may be closed
 *
 * 1. Transfer the leadership of each region that this store leads, at most `transfersMax` regions at a time. Regions that
 *    this store still leads are served as usual. A region stays here if no other voter can lead it.
 * 2. For `redirectTicks` more ticks, answer requests with NotLeader and the new leader.
 * 3. Reject new requests, and wait until the accepted ones are answered. Do not wait for a request that cannot be committed
 *    because the other stores are unreachable.
 *
 * Until the end all peers answer vote requests and appends, because other stores may need them for a quorum. They may also
 * be elected; such a region is transferred again. A stopping store informs the other stores, so that two stores that stop
 * at the same time do not transfer regions to each other.
 *
 * `continueStop` runs at the end of each pass of the loop. There is no timeout in this file: the caller closes the scope
 * when it has waited long enough.
 *
 * Our client learns which requests were not run, and sends them again. The store says so by a notice on its stream
 * (`drainNotice.ts`), a trailer or GOAWAY.
 *
 * Rejected:
 *
 * - The scheduler moves the leaders, as in TiKV. A store must be able to stop while the scheduler is down.
 * - A command without a reply counts as not run. grpc-js discards unread replies when a stream fails.
 * - Peers of a stopping store never become leaders. They may be the only voters whose logs are complete.
 */

import { metapb, type PeerId, type RegionId, raft_serverpb, type StoreId } from "@reefkv/wire"
import { jointVote } from "../../raft/quorum.ts"
import type { RegionError } from "../contract/RegionError.ts"
import { heartbeatStore } from "../peer/storeHeartbeats.ts"
import { GracefulStop } from "../state/GracefulStop.ts"
import type { Peer } from "../state/Peer.ts"
import type { StoreState } from "../state/StoreState.ts"
import { transferLeader, waitingTransfer } from "./transferLeader.ts"

/** The maximum number of leader transfers in progress at the same time. */
const transfersMax = 64
const redirectTicks = 2

export const startStop = (store: StoreState, onReady: () => void): void => {
  if (store.stopping === undefined) {
    store.stopping = new GracefulStop()
    for (const peer of store.peers.values()) if (peer.isLeader) store.stopping.onLeader(peer.regionId, store.tick)
    store.emit({ type: "StoreStopping", storeId: store.storeId, leaders: store.stopping.transfers.size })
    announceStop(store)
    heartbeatStore(store)
    // Report the mark of the last writes too, so that a copy which lacks only these writes is detected.
    if (store.services.run.isWitnessed && store.services.run.hasAppended) store.services.run.isMarkDue = true
  }
  if (store.stopping.ready) onReady()
  else store.stopping.onReady.push(onReady)
}

export const continueStop = (store: StoreState): void => {
  const { stopping } = store
  if (stopping === undefined || stopping.ready) return
  transferLeaders(store, stopping)
  if (stopping.transfers.size > 0 || store.tick < stopping.redirectsUntilTick) return
  if (!stopping.rejectsRequests) {
    stopping.rejectsRequests = true
    // Requests that were accepted until now may still be in the mailbox. The next pass takes them.
    if (!store.mailbox.isEmpty) return
  }
  for (const peer of store.peers.values()) if (hasOpenRequests(peer) && canCommit(stopping, peer)) return
  stopping.ready = true
  for (const onReady of stopping.onReady.splice(0)) onReady()
}

/**
 * Returns the error for a new request in the last phase of a graceful stop. The error is NotLeader, which makes clients
 * try another store soon. ServerIsBusy would make them back off for seconds.
 */
export const refusalWhileStopping = (store: StoreState, regionId: RegionId): RegionError | undefined => {
  if (store.stopping?.rejectsRequests !== true) return undefined
  return store.peers.get(regionId)?.notLeader() ?? { _tag: "NotLeader", regionId, leader: undefined }
}

// ---- leader transfers

const transferLeaders = (store: StoreState, stopping: GracefulStop): void => {
  let inProgress = 0
  for (const [regionId, transfer] of stopping.transfers) {
    if (inProgress >= transfersMax) return
    const peer = store.peers.get(regionId)
    if (peer === undefined || !peer.isLeader) {
      stopping.transfers.delete(regionId)
      stopping.redirectsUntilTick = store.tick + redirectTicks
      continue
    }
    const waiting = waitingTransfer(store, peer)
    const isAnswerDue = waiting !== undefined && store.tick - waiting.sinceTick <= store.config.heartbeatTicks
    if (peer.raft.leadTransferee !== 0 || isAnswerDue) {
      inProgress++
      continue
    }
    const voters = otherVoters(store, stopping, peer).filter(({ id }) => !transfer.tried.has(id))
    const target = chooseTarget(store, stopping, peer, voters)
    if (target !== undefined) {
      transfer.tried.add(target.id)
      stopping.transferredTo.set(target.storeId, countOf(stopping, target) + 1)
      transferLeader(store, peer, target, () => {}, waiting?.targets)
      inProgress++
    } else if (
      waiting?.targets.some(({ storeId }) => !stopping.unreachable.has(storeId) && !store.isStopping(storeId))
    ) {
      // Keep waiting for the pending transfer: its target may just be slow, and there is no other target.
      inProgress++
    } else if (voters.length === 0 || store.tick - transfer.sinceTick > store.config.electionTicks) {
      // Give up on this region: no other voter can lead it, or none has caught up within an election timeout.
      stopping.transfers.delete(regionId)
    }
  }
}

const { PeerRole } = metapb

/** Voters on stores that are reachable and not stopping. A demoting voter is left out: it may not lead. */
const otherVoters = (store: StoreState, stopping: GracefulStop, peer: Peer): Array<metapb.Peer> =>
  peer.region.peers.filter(
    ({ id, storeId, role }) =>
      id !== peer.id &&
      (role === PeerRole.Voter || role === PeerRole.IncomingVoter) &&
      !stopping.unreachable.has(storeId) &&
      !store.isStopping(storeId)
  )

/**
 * Chooses the voter with the longest log as the new leader. A tie goes to the store to which the fewest regions have
 * been transferred.
 */
const chooseTarget = (
  store: StoreState,
  stopping: GracefulStop,
  peer: Peer,
  voters: ReadonlyArray<metapb.Peer>
): metapb.Peer | undefined => {
  const { progress } = peer.raft.status()
  const heardSinceMs = store.nowMs - store.config.electionTicks * store.config.raftTickMs
  let best: metapb.Peer | undefined
  let bestMatch = -1
  for (const voter of voters) {
    const known = progress.get(voter.id)
    if (known?.state !== "replicate") continue
    // A hibernating group sends no messages: the last message of the voter's store counts instead.
    const heardMs = peer.hibernating ? store.neighbours.lastHeardMs(voter.storeId) : peer.lastHeardMs?.get(voter.id)
    if ((heardMs ?? 0) < heardSinceMs) continue
    const isBetter =
      best === undefined ||
      known.match > bestMatch ||
      (known.match === bestMatch && countOf(stopping, voter) < countOf(stopping, best))
    if (!isBetter) continue
    best = voter
    bestMatch = known.match
  }
  return best
}
const countOf = (stopping: GracefulStop, { storeId }: metapb.Peer): number => stopping.transferredTo.get(storeId) ?? 0

// ---- accepted requests

const hasOpenRequests = ({ proposals, reads, pendingWrites, pendingSplit, held }: Peer): boolean =>
  pendingWrites !== undefined ||
  held !== undefined ||
  reads.size > 0 ||
  pendingSplit?.caller !== undefined ||
  proposals.hasCallers()

/** False if the unreachable stores hold so many voters that the region has no quorum. */
const canCommit = (stopping: GracefulStop, { raft, region }: Peer): boolean => {
  if (stopping.unreachable.size === 0) return true
  const votes = new Map<PeerId, boolean>()
  for (const { id, storeId } of region.peers) if (stopping.unreachable.has(storeId)) votes.set(id, false)
  return jointVote(raft.confState.voters, raft.confState.votersOutgoing, votes) !== "lost"
}

// ---- messages between stores

/** `extra_ctx` of the store-level message that a stopping store sends. */
const stoppingMark = new Uint8Array([1])

/**
 * Informs all stores that share a region with this store that it is stopping. Called when the stop begins and at each
 * tick.
 */
export const announceStop = (store: StoreState): void => {
  if (store.stopping === undefined) return
  const storeIds = new Set<StoreId>()
  for (const region of store.regions.all()) for (const { storeId } of region.peers) storeIds.add(storeId)
  storeIds.delete(store.storeId)
  for (const storeId of storeIds) {
    store.send(
      storeId,
      raft_serverpb.RaftMessage.create({
        fromPeer: { id: 0, storeId: store.storeId, role: 0, isWitness: false },
        toPeer: { id: 0, storeId, role: 0, isWitness: false },
        regionEpoch: { confVer: 0, version: 0 },
        extraCtx: stoppingMark
      })
    )
  }
}
