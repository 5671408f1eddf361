/**
 * Feeds the store's health measurements (health/Health.ts): records arriving probes, checks for lagging followers, and
 * schedules disk probes.
 */
import { isVoter, type metapb, type raft_serverpb } from "@reefkv/wire"
import type { LedRegion } from "../health/Lag.ts"
import type { StoreState } from "../state/StoreState.ts"
import { hashNotices } from "./undecided.ts"

const lagCheckMs = 1_000

/**
 * The id of this run of the store in probes. It is never 0, because a probe uses 0 to say that its sender has not
 * received a probe yet.
 */
export const runIdOf = (store: StoreState): number => store.services.incarnation + 1

/**
 * Records the probes among the messages. Called before the messages enter the mailbox, so that the wait there does not
 * count as network delay.
 */
export const noteProbes = (store: StoreState, messages: ReadonlyArray<raft_serverpb.RaftMessage>): void => {
  for (const { fromPeer, probe, toPeer } of messages) {
    if (probe === undefined || fromPeer === undefined || toPeer?.storeId !== store.storeId) continue
    store.health.onProbe(fromPeer.storeId, probe, runIdOf(store), store.readClockMs())
    if (store.health.hasLink(fromPeer.storeId)) store.pace.onAnnounced(fromPeer.storeId, probe.delayMs)
  }
}

/** Called at each tick. */
export const measureHealth = (store: StoreState): void => {
  const { config, health } = store
  if (!health.hasLinks) return
  if (health.isDiskProbeDue(store.nowMs)) store.isDiskProbeDue = true
  if (store.tick % Math.ceil(lagCheckMs / config.raftTickMs) === 0) health.onLagging(store.lag.check(ledRegions(store)))
}

/**
 * Lists the regions that this store leads, for the lag check. Hibernating groups are skipped, because all their peers
 * have the whole log.
 */
function* ledRegions(store: StoreState): Iterable<LedRegion> {
  for (const peer of store.peers.values()) {
    if (!peer.isLeader || peer.hibernating || peer.damaged !== undefined) continue
    const { progress } = peer.raft.status()
    const voters = peer.region.peers
      .filter((one) => one.id !== peer.id && isVoter(one))
      .map(({ id, storeId }) => ({ peerId: id, storeId, match: progress.get(id)?.match ?? 0 }))
    yield { commit: peer.raft.commit, voters }
  }
}

export const healthReport = (store: StoreState): metapb.HealthReport => ({
  ...store.health.report(store.clock.currentTimeMillisUnsafe()),
  notices: hashNotices(store)
})
