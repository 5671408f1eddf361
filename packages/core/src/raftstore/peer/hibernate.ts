/**
 * A group without requests hibernates: its peers do not tick, so it sends no heartbeats and runs no election timers.
 *
 *   awake ── the leader was idle for `hibernateAfterTicks`, and all logs are equal ──▶ asking
 *   asking ── every follower has agreed and hibernates ──▶ hibernating
 *          └─ a reply is missing, or a request or message arrives ──▶ awake
 *   hibernating ── a request, a Raft message, a silent store, or the slow check ──▶ awake
 *
 * While the leader asks, it sends no heartbeats. A heartbeat that arrived after a follower had agreed would wake only that
 * follower, and its election timer would replace the hibernating leader.
 *
 * A hibernating leader has no lease, because its last answered heartbeat round is too old. A read wakes it, and it asks a
 * quorum for a read index.
 *
 * Two checks replace the election timers:
 *
 * - Stores that have a region in common send each other keep-alive messages, a few per election timeout for all their regions
 *   together. If a store is silent for longer, all hibernating peers wake whose region has a peer there.
 * - The store of a leader can be alive although the leader is not. So each hibernating follower wakes its leader every
 *   `slowCheckTicks`.
 *
 * Source: tikv `hibernate_state.rs` for the request and the response. TiKV has no keep-alive messages between stores: its
 * hibernating followers count missed ticks.
 */
import { type metapb, raft_serverpb, type StoreId } from "@reefkv/wire"
import { MessageType } from "../../raft/message.ts"
import { isJoint } from "../codec/confState.ts"
import { ticksPerRound } from "../health/Health.ts"
import { heardFrom, type Peer } from "../state/Peer.ts"
import type { StoreState } from "../state/StoreState.ts"
import { hashMethod } from "../workers/hashRegion.ts"
import { runIdOf } from "./probes.ts"
import { sendExtra } from "./send.ts"

const { ExtraMessageType } = raft_serverpb

/**
 * The slow check is due after this many ticks: ten minutes by default. Up to `slowCheckSpreadTicks` are added, so that
 * the regions are not all checked at once.
 */
const slowCheckTicks = 6_000
const slowCheckSpreadTicks = 1_024
/** A store counts as silent after this many election timeouts without a message. */
const silentElectionTimeouts = 1.5

/** Ends the peer's hibernation, and resets its idle timer. */
export const wake = (store: StoreState, peer: Peer): void => {
  peer.hibernation.idleTicks = 0
  peer.hibernation.ask = undefined
  endSleep(store, peer)
}

const endSleep = (store: StoreState, peer: Peer): void => {
  if (!peer.hibernation.asleep) return
  peer.hibernation.asleep = false
  // Take the time at which each peer was last heard from its store, because only stores send messages during
  // hibernation.
  if (peer.isLeader)
    peer.lastHeardMs = heardFrom(peer, (one) => store.neighbours.lastHeardMs(one.storeId) ?? store.nowMs)
  else countSilence(store, peer)
}

/**
 * Advances a waking follower's election timer by the time since the last message from the leader's store. Otherwise a
 * hibernating region would replace a dead leader seconds later than a busy region.
 */
const countSilence = ({ config, neighbours, nowMs, tick }: StoreState, { hibernation, leader, raft }: Peer): void => {
  const heardMs = (leader && neighbours.lastHeardMs(leader.storeId)) ?? nowMs
  const ticks = Math.floor((nowMs - heardMs) / config.raftTickMs)
  if (ticks <= 2 * ticksPerRound(config)) return
  raft.countSilence(ticks)
  // The vote promise has stood still too, and would prevent the election. A lease relies on that promise, so count no
  // more ticks than an awake peer would have had.
  raft.promises.onMissedTicks(Math.min(ticks, tick - hibernation.asleepSinceTick))
}

/**
 * Wakes the peer for a Raft message. Heartbeats and their responses do not reset the idle timer. A heartbeat still ends
 * a follower's hibernation: the leader is awake, so the follower's election timer must run again.
 */
export const wakeByMessage = (store: StoreState, peer: Peer, type: MessageType): void => {
  if (type === MessageType.heartbeatResponse) return
  if (type === MessageType.heartbeat) endSleep(store, peer)
  else wake(store, peer)
}

// ---- entering hibernation

/** Called at each tick for an awake peer. True if the peer must not tick: it hibernates now, or asks its followers to. */
export const hibernateIfIdle = (store: StoreState, peer: Peer): boolean => {
  const { config } = store
  if (config.hibernateAfterTicks === 0 || !peer.isLeader) return false
  const ask = peer.hibernation.ask
  if (ask !== undefined) {
    if (store.tick - ask.atTick <= config.heartbeatTicks) return true
    // A follower has not agreed in time. Ask again after an election timeout.
    peer.hibernation.ask = undefined
    peer.hibernation.idleTicks = Math.max(0, config.hibernateAfterTicks - config.electionTicks)
    return false
  }
  peer.hibernation.idleTicks++
  if (peer.hibernation.idleTicks < config.hibernateAfterTicks || !isQuiet(store, peer)) return false
  if (peer.region.peers.length === 1) {
    fallAsleep(store, peer)
    return true
  }
  peer.hibernation.ask = { atTick: store.tick, agreed: new Set() }
  for (const to of peer.region.peers) {
    if (to.id !== peer.id) sendExtra(store, peer, to, ExtraMessageType.MsgHibernateRequest, store.tick)
  }
  return true
}

/** True if the group has no work left, and every peer has the whole log and sent a message lately. */
const isQuiet = (store: StoreState, peer: Peer): boolean => {
  const { raft } = peer
  if (!isSettled(peer) || !raft.committedInOwnTerm || raft.hasPendingConf || raft.leadTransferee !== 0) return false
  if (peer.pendingSplit !== undefined || peer.mergeRound !== undefined || isJoint(peer.region)) return false
  const heardSinceMs = store.nowMs - store.config.electionTicks * store.config.raftTickMs
  const { progress } = raft.status()
  return peer.region.peers.every(({ id }) => {
    if (id === peer.id) return true
    const other = progress.get(id)
    return (
      other !== undefined &&
      other.state === "replicate" &&
      other.match === raft.lastIndex &&
      (peer.lastHeardMs?.get(id) ?? Number.NEGATIVE_INFINITY) > heardSinceMs
    )
  })
}

const isSettled = ({ raft, proposals, reads, pendingWrites, held, appliedIndex, isReplacing, freeze }: Peer): boolean =>
  freeze === undefined &&
  raft.commit === raft.lastIndex &&
  appliedIndex === raft.lastIndex &&
  proposals.isEmpty &&
  reads.size === 0 &&
  pendingWrites === undefined &&
  held === undefined &&
  !isReplacing

const fallAsleep = (store: StoreState, peer: Peer): void => {
  peer.hibernation.ask = undefined
  peer.hibernation.asleep = true
  peer.hibernation.asleepSinceTick = store.tick
  peer.hibernation.slowCheckTick = store.tick + slowCheckTicks + (peer.regionId % slowCheckSpreadTicks)
  peer.storage.releaseCache()
  peer.lastHeardMs = undefined
  store.counters.hibernations++
}

// ---- messages between peers

/** Handles the hibernation messages, and ignores other extra messages. */
export const onExtraMessage = (
  store: StoreState,
  peer: Peer,
  from: metapb.Peer,
  extra: raft_serverpb.ExtraMessage
): void => {
  switch (extra.type) {
    case ExtraMessageType.MsgHibernateRequest:
      // A follower that has work left, or follows another leader, does not reply. The sender then stays awake.
      if (peer.isLeader || peer.raft.leaderId !== from.id || !isSettled(peer)) return
      fallAsleep(store, peer)
      sendExtra(store, peer, from, ExtraMessageType.MsgHibernateResponse, extra.index)
      return
    case ExtraMessageType.MsgHibernateResponse: {
      const ask = peer.hibernation.ask
      if (ask === undefined || ask.atTick !== extra.index || !peer.isLeader) return
      ask.agreed.add(from.id)
      // An admin command that was proposed since the request has not cancelled it.
      if (!isSettled(peer)) wake(store, peer)
      else if (peer.region.peers.every(({ id }) => id === peer.id || ask.agreed.has(id))) fallAsleep(store, peer)
      return
    }
    case ExtraMessageType.MsgRegionWakeUp:
      wake(store, peer)
      // The sender only needs some heartbeats: hibernate again after an election timeout.
      peer.hibernation.idleTicks = Math.max(0, store.config.hibernateAfterTicks - store.config.electionTicks)
      return
  }
}

/**
 * Called at each tick for a hibernating peer. When its slow check is due, the peer wakes, and a follower wakes its leader too.
 * If the leader then sends no heartbeat, the follower's election timer starts an election.
 */
export const runSlowCheck = (store: StoreState, peer: Peer): void => {
  if (store.tick >= peer.hibernation.slowCheckTick) wakeWithLeader(store, peer)
}

/** Wakes a hibernating peer, and a follower's leader too. A follower that woke alone would depose its silent leader. */
export const wakeWithLeader = (store: StoreState, peer: Peer): void => {
  const leader = peer.leader
  wake(store, peer)
  if (!peer.isLeader && leader !== undefined) sendExtra(store, peer, leader, ExtraMessageType.MsgRegionWakeUp, 0)
}

/**
 * Wakes the other peers of a damaged peer's group. The damaged peer may have led the hibernating group, and its store
 * still sends keep-alive messages, so the followers would not replace it before the slow check.
 *
 * Called repeatedly, because the message can be lost. Repeating it costs no hibernation, because a group with a silent
 * peer stays awake anyway.
 */
export const wakeOthers = (store: StoreState, peer: Peer): void => {
  if (store.config.hibernateAfterTicks === 0) return
  for (const to of peer.region.peers) {
    if (to.id !== peer.id) sendExtra(store, peer, to, ExtraMessageType.MsgRegionWakeUp, 0)
  }
}

// ---- keep-alive messages between stores

/**
 * The maximum number of ticks between keep-alive messages during a consistency check, however long the election timeout
 * is. The check waits for these messages, because they announce that a store reports hashes.
 */
const checkingTicksMax = 10

/**
 * Sends keep-alive messages when they are due, and wakes the regions that have a peer on a store which has become
 * silent. Called at each tick.
 */
export const exchangeKeepAlives = (store: StoreState): void => {
  const { config, neighbours, nowMs } = store
  const ticks = ticksPerRound(config)
  if (store.tick % (store.checks.rounds.size > 0 ? Math.min(ticks, checkingTicksMax) : ticks) !== 0) return
  const shared = new Set<StoreId>()
  for (const region of store.regions.all()) for (const peer of region.peers) shared.add(peer.storeId)
  shared.delete(store.storeId)
  neighbours.onRegions(shared, nowMs)
  // Keep-alive messages are sent even if hibernation is disabled, because they carry the probes.
  for (const [storeId, probe] of store.health.nextProbes(shared, runIdOf(store), store.readDurationsMs())) {
    store.send(
      storeId,
      raft_serverpb.RaftMessage.create({
        fromPeer: { id: 0, storeId: store.storeId, role: 0, isWitness: false },
        toPeer: { id: 0, storeId, role: 0, isWitness: false },
        regionEpoch: { confVer: 0, version: 0 },
        probe: { ...probe, delayMs: store.pace.announcedMs(nowMs), hashMethod }
      })
    )
  }
  const electionMs = config.electionTicks * config.raftTickMs
  for (const storeId of neighbours.takeSilent(nowMs - silentElectionTimeouts * electionMs)) wakePeersOf(store, storeId)
}

/**
 * Wakes the hibernating peers of all regions that have a peer on the given store, whether or not that peer is the
 * leader. Called when that store is silent or unreachable.
 */
export const wakePeersOf = (store: StoreState, storeId: StoreId): void => {
  for (const peer of store.peers.values()) {
    if (peer.hibernating && peer.region.peers.some((one) => one.storeId === storeId)) wake(store, peer)
  }
}
