/**
 * Starts the periodic consistency checks (protocol.ts). A store leads one check at a time, and starts at most one per
 * interval. It pauses after each check, so that hashing stays within `hashTimeShare` (rounds.ts). The regions are
 * checked round robin, in the order of their ids.
 */
import type { Peer } from "../../state/Peer.ts"
import type { StoreState } from "../../state/StoreState.ts"
import { isRecovering } from "../isRecovering.ts"
import { proposeAdmin } from "../propose.ts"
import { ownsItsData, periodicHashCommand, reportsHashes } from "./protocol.ts"
import { wantHash } from "./replica.ts"
import { onReport, openRound, requestHashes, stateOf } from "./rounds.ts"

/** After this many incomplete checks of the same data, a region is not checked again until it changes. */
const attemptsMax = 3

/** Called at each tick. */
export const startCheckIfDue = (store: StoreState): void => {
  const { checks, config, nowMs } = store
  if (config.consistencyCheckIntervalMs === 0) return
  checks.nextMs ??= nowMs + config.consistencyCheckIntervalMs
  if (nowMs < checks.nextMs || checks.isProposing) return
  for (const regionId of checks.rounds.keys()) if (store.peers.get(regionId)?.isLeader) return
  checks.nextMs = nowMs + config.consistencyCheckIntervalMs
  const peer = nextRegion(store)
  if (peer === undefined) return
  checks.lastRegionId = peer.regionId
  if (isIdle(store, peer)) startByMessage(store, peer)
  else startByEntry(store, peer)
}

const nextRegion = (store: StoreState): Peer | undefined => {
  const { lastRegionId } = store.checks
  let next: Peer | undefined
  let first: Peer | undefined
  for (const peer of store.peers.values()) {
    const isLater = peer.regionId > lastRegionId
    const best = isLater ? next : first
    if ((best !== undefined && best.regionId < peer.regionId) || !isWorthChecking(store, peer)) continue
    if (isLater) next = peer
    else first = peer
  }
  return next ?? first
}

const isWorthChecking = (store: StoreState, peer: Peer): boolean => {
  if (!peer.isLeader || peer.region.peers.length === 1 || !ownsItsData(peer)) return false
  const last = store.checks.led.get(peer.regionId)
  const isDone = last !== undefined && (last.isComplete || last.attempts >= attemptsMax)
  return !(isDone && last.state === stateOf(store, peer)) && canAllAnswer(store, peer) && !isRecovering(store, peer)
}

const canAllAnswer = (store: StoreState, peer: Peer): boolean => {
  const { config, neighbours, nowMs } = store
  const heardSinceMs = nowMs - config.electionTicks * config.raftTickMs
  // The progress of a hibernating group needs no check: a group hibernates only if every peer has the whole log.
  const progress = peer.hibernating ? undefined : peer.raft.status().progress
  return peer.region.peers.every(({ id, storeId }) => {
    if (id === peer.id) return true
    // Skip the region if one of its stores started less than one check interval ago: that store is busy catching up.
    const runsMs = nowMs - (neighbours.runOf(storeId)?.sinceMs ?? nowMs)
    if (!reportsHashes(store, storeId) || runsMs < config.consistencyCheckIntervalMs) return false
    if (progress === undefined) return true
    return progress.get(id)?.state === "replicate" && (peer.lastHeardMs?.get(id) ?? heardSinceMs) > heardSinceMs
  })
}

/**
 * True if the region hibernates or has had no recent request. Such a region is checked by messages instead of a log
 * entry, because an entry would reset the idle timer that leads to hibernation.
 */
const isIdle = ({ config }: StoreState, { hibernation }: Peer): boolean =>
  hibernation.asleep || hibernation.ask !== undefined || hibernation.idleTicks > config.heartbeatTicks

const startByMessage = (store: StoreState, peer: Peer): void => {
  const index = peer.appliedIndex
  requestHashes(store, peer, openRound(store, peer, index, true))
  const hash = store.checks.at(peer.regionId, index)?.hash
  if (hash === undefined) wantHash(store, peer, index, true)
  else onReport(store, peer, peer.id, index, { hash, busyMs: 0 })
}

const startByEntry = (store: StoreState, peer: Peer): void => {
  store.checks.isProposing = true
  // If the proposal is rejected, the region still counts as changed in the next round.
  proposeAdmin(store, peer, periodicHashCommand, store.nowMs + store.config.requestTimeoutMs, () => {
    store.checks.isProposing = false
  })
}
