/**
 * Scenarios in which the scheduler must replace replicas although it restarts, or although their store only seems to be
 * alive.
 */
import { metapb } from "@reefkv/wire"
import type { Scenarios } from "../calm.ts"
import { peerOn, type Steps } from "../steps.ts"

const restartScheduler = (s: Steps): void => {
  const { scheduler } = s.cluster
  scheduler.kill(s.rng.chance(0.5))
  scheduler.start()
  s.until("the scheduler is up", () => scheduler.service !== undefined)
}

const downSoon = {
  maxStoreDownMs: 3_000,
  storeDisconnectedMs: 500,
  storeUnhealthyMs: 500,
  storePersistIntervalMs: 300,
  prepareTimeoutMs: 500
}

export const repair: Scenarios = {
  "found/silence-counts-over-restarts": {
    what: "the replicas of a dead store are replaced although the scheduler restarts before max-store-down-time is over",
    options: { stores: 4, scheduler: downSoon },
    plot: (s, { followers: [dead] }) => {
      s.put("k", "1")
      s.haltScheduling(false)
      // Wait until the scheduler has saved the time of the store's last heartbeat.
      s.forMs(1_500)
      s.kill(dead)
      for (let i = 0; i < 10 && peerOn(s.region("k"), dead) !== undefined; i++) {
        restartScheduler(s)
        // Also change the leader, so that no leader sees the replica down for long enough to report it.
        s.transferLeader("k", s.followers("k").find(({ host }) => host.isUp)!)
        s.forMs(s.rng.between(2_000, 2_500))
      }
      s.assert(peerOn(s.region("k"), dead) === undefined, "the region still has a peer on the dead store")
    }
  },
  "found/learner-outlives-the-scheduler": {
    what: "a learner that replaces a lost replica is kept and promoted, although the scheduler restarts meanwhile",
    // The restarted scheduler begins to plan when the dead store is disconnected, and counts it as down only later.
    options: { stores: 4, scheduler: { ...downSoon, storeUnhealthyMs: 2_000 } },
    plot: (s, { followers: [dead, other], spares: [spare] }) => {
      s.put("k", "1")
      const heldBack = s.wires.gate((_head, _from, to) => (to === spare ? "hold" : undefined))
      s.haltScheduling(false)
      s.forMs(1_500)
      s.kill(dead)
      s.until("a learner is added that will replace it", () => peerOn(s.region("k"), spare) !== undefined, 15_000)
      const { id } = peerOn(s.region("k"), spare)!
      // A new leader does not report the replica as down yet.
      s.transferLeader("k", other)
      restartScheduler(s)
      s.forMs(s.rng.between(2_500, 3_000))
      s.assert(peerOn(s.region("k"), spare)?.id === id, "the learner was removed")
      heldBack.end()
      s.until("it has replaced the lost replica", () => peerOn(s.region("k"), dead) === undefined, 15_000)
      s.assert(peerOn(s.region("k"), spare)?.id === id, "another peer has replaced the learner")
    }
  },
  "found/replica-on-a-removed-store": {
    what: "a replica on a store that was removed meanwhile never becomes a voter",
    options: { stores: 4 },
    plot: (s, { store: leading, region, spares: [spare] }) => {
      s.put("k", "1")
      const { network, scheduler, storeStates } = s.cluster
      const { storeId } = spare
      // Cut the leader off from the scheduler, so that the store is already a tombstone when the leader receives the
      // operator's first step and when the scheduler learns that the step is done.
      network.cut(leading.host, scheduler.host)
      network.cut(scheduler.host, leading.host)
      const heldBack = s.wires.gate((_head, _from, to) => (to === spare ? "hold" : undefined))
      s.operator({ kind: "add-peer", regionId: region.id, storeId })
      spare.leaving = true
      spare.wanted = false
      s.scheduler("the store is removed", (service) => service.removeStore(storeId, { force: false }))
      s.until("the store is a tombstone", () => storeStates.isTombstone(storeId))
      // The store does not know that it was removed, and continues.
      network.cut(spare.host, scheduler.host)
      network.heal()
      network.cut(spare.host, scheduler.host)
      heldBack.end()
      for (let i = 0; i < 200; i++) {
        s.forMs(10)
        const peer = peerOn(s.leads("k")?.region ?? region, spare)
        s.assert(
          peer === undefined || peer.role === metapb.PeerRole.Learner,
          "the replica on the removed store is a voter"
        )
      }
      s.kill(spare)
      s.haltScheduling(false)
      s.until("the region has no peer on the removed store", () => peerOn(s.region("k"), spare) === undefined)
    }
  },

  "safeguard/unreachable-for-its-leader-only": {
    what: "a replica is not replaced when only its leader cannot reach it",
    options: {
      stores: 4,
      store: { peerDownMs: 300 },
      scheduler: { storeDisconnectedMs: 500, storeUnhealthyMs: 800, maxStoreDownMs: 1_000 }
    },
    plot: (s) => {
      s.put("k", "1")
      s.haltScheduling(false)
      const { store, region } = s.leader("k")
      const [lags] = s.followers("k")
      s.cluster.network.partition([[store.host], [lags.host]])
      s.put("k", "2")
      const told = (): boolean => s.known().some(({ downPeers }) => downPeers.length > 0)
      s.until("the replica is reported as down", told, 5_000)
      s.forMs(s.rng.between(2_000, 4_000))
      s.assert(peerOn(s.region("k"), lags)?.id === peerOn(region, lags)?.id, "the replica was replaced")
      s.assert(told(), "the replica is no longer reported as down")
      s.heal()
      s.holds(lags, "k", "2")
    }
  }
}
