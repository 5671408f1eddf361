/**
 * Moves leadership away from a store whose disk or network is much slower than that of other stores (health/Pace.ts):
 *
 * 1. The slow store transfers the leadership of each region to a faster voter. That needs no write to its own disk.
 * 2. Its peers wait one extra election timeout before they campaign. They still campaign, because they may be the only
 *    peers that can win.
 * 3. Other leaders refuse a leader transfer to the slow store (transferLeader.ts).
 *
 * The scheduler also moves leaders, even for smaller faults, but it reacts later: the scheduler's leader may be on the
 * slow machine, and its commands would have to cross the bad network. Each member of a scheduler group runs its replica
 * as a store, so this file also moves the leadership of the scheduler group.
 */
import { isVoter, metapb } from "@reefkv/wire"
import type { HandOvers } from "../state/Lifecycle.ts"
import type { Peer } from "../state/Peer.ts"
import type { StoreState } from "../state/StoreState.ts"
import { startTransferIfReady, transferLeader, waitingTransfer } from "./transferLeader.ts"

/**
 * The maximum number of leader transfers started per tick. It is high because a store with a slow disk handles few
 * ticks.
 */
const transfersPerTick = 1_024

/** Called at each tick. */
export const handOverIfSlow = (store: StoreState): void => {
  const { config, health, nowMs, pace, storeId } = store
  if (!health.hasLinks && !pace.isBehind) return
  pace.update(health, nowMs)
  if (!pace.isBehind || store.stopping !== undefined) return
  let transfers = 0
  for (const peer of store.peers.values()) {
    if (!peer.isLeader || peer.damaged !== undefined || peer.destroyOrder !== undefined) continue
    if (peer.raft.leadTransferee !== 0 || waitingTransfer(store, peer) !== undefined) continue
    const heardMs = ({ id }: metapb.Peer): number => peer.lastHeardMs?.get(id) ?? 0
    const [target, ...others] = pace
      .fasterMajority(peer.region.peers.filter(isVoter), storeId, storeId)
      .filter((one) => one.role !== metapb.PeerRole.DemotingVoter && !store.isStopping(one.storeId))
      .sort((a, b) => heardMs(b) - heardMs(a))
    if (target === undefined) continue
    pace.onHandOver(nowMs)
    const hasJustAnswered = heardMs(target) >= nowMs - config.heartbeatTicks * config.raftTickMs
    transferLeader(store, peer, target, () => {}, others)
    // Skip the round trip that checks whether the target is alive, because it would be slow on this store.
    if (hasJustAnswered) startTransferIfReady(store, peer, target.id)
    if (++transfers === transfersPerTick) return
  }
}

/**
 * The maximum number of leader transfers that a leader attempts if it suspects damage but still serves requests.
 * Without a limit, the leadership would circulate forever if every voter is damaged.
 */
const servingHandOversMax = 3

/** Called at each tick. A leader whose rows may be wrong, or have failed a check, transfers its leadership. */
export const handOverIfDamaged = (store: StoreState): void => {
  for (const peer of store.mismatchedPeers) handOver(store, peer, peer.mismatch)
  for (const [peer, recheck] of store.rechecks) if (recheck.failures > 0) handOver(store, peer, recheck)
  for (const id of store.damagedRegionIds) handOver(store, store.peers.get(id), store.peers.get(id)?.voting)
}

const handOver = (store: StoreState, peer: Peer | undefined, attempts: HandOvers | undefined): void => {
  if (peer === undefined || attempts === undefined || store.tick < attempts.nextHandOverTick) return
  if (!peer.isLeader || peer.destroyed || peer.isHalted || peer.destroyOrder !== undefined) return
  const isServing = peer.damaged === undefined
  if (isServing && attempts.handOvers === servingHandOversMax) return
  const voters = peer.region.peers.filter(
    (one) => one.id !== peer.id && isVoter(one) && one.role !== metapb.PeerRole.DemotingVoter
  )
  // Normally the first voter that responds becomes the leader, but that voter may be damaged too. So a leader that is
  // too damaged to serve targets a different single voter in each attempt.
  const [target, ...others] = isServing ? voters : voters.filter((_, at) => at === attempts.handOvers % voters.length)
  if (target === undefined) return
  attempts.handOvers++
  // A transfer waits up to one election timeout for its target to respond, and up to a second one for the election.
  attempts.nextHandOverTick = store.tick + 2 * store.config.electionTicks
  transferLeader(store, peer, target, () => {}, others)
}

export const campaignDelayTicks = ({ config, pace }: StoreState): number => (pace.isBehind ? config.electionTicks : 0)
