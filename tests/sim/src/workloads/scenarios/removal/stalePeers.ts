/**
 * Scenarios of peers that do not learn of their removal, and of messages for peers that were destroyed. They are named
 * after TiKV's tests.
 */

import type { SimStore } from "@reefkv/sim"
import { metapb } from "@reefkv/wire"
import type { Scenarios } from "../calm.ts"
import { addLearner, change, peerOn, remove, type Steps } from "../steps.ts"

const { PeerRole } = metapb
const impatient = { stalePeerCheckMs: 500 }

/** Waits until the store has no peer, no data and no log of the region. */
const untilGone = (s: Steps, store: SimStore, regionId: number): void => {
  untilEmpty(s, store, regionId)
  s.until(
    `${store.host.name} has no log of region ${regionId}`,
    () => !store.running!.raftLog.groups().includes(regionId)
  )
}

/**
 * Waits until the store has no peer, no data and no log entries of the region. Its log may still contain a vote: see "A known
 * leak" in the README of this package.
 */
const untilEmpty = (s: Steps, store: SimStore, regionId: number): void =>
  s.until(`${store.host.name} has no data and entries of region ${regionId}`, () => {
    const { running } = store
    if (running === undefined || s.status(store, regionId) !== undefined) return false
    return s.entries(store) === 0 && (running.raftLog.group(regionId)?.lastIndex ?? 0) === 0
  })

export const stalePeers: Scenarios = {
  stale_peer_out_of_region: {
    what: "an isolated peer asks the scheduler for the members, and is destroyed after all members that it knows were replaced",
    options: { stores: 6, store: impatient },
    plot: (s, { region: { id }, followers: [stale] }) => {
      s.put("k", "1")
      const known = s.region("k").peers
      s.holds(stale, "k", "1")
      // The peer can ask the scheduler at once, or only after the partition.
      const reachesScheduler = s.rng.chance(0.5)
      if (reachesScheduler) s.isolate(stale)
      else s.cutOff(stale)
      const spares = s.spares("k")
      for (const spare of spares) s.addPeer("k", spare)
      s.transferLeader("k", spares[0]!)
      for (const { storeId } of known) s.removePeer("k", s.cluster.storeOf(storeId)!)
      s.put("k", "2")
      if (reachesScheduler) s.forMs(2 * impatient.stalePeerCheckMs)
      s.assert(s.local(stale, "k") === "1", "the stale peer was destroyed although no member has confirmed its removal")
      s.heal()
      if (s.rng.chance(0.3)) s.restart(stale)
      untilGone(s, stale, id)
      s.mustGet("k", "2")
    }
  },
  "removed-voter-waits-for-members": {
    what: "a removed voter that only the scheduler can reach stays, because the others may still need its vote",
    options: { stores: 4, store: impatient },
    plot: (s, { store: leader, followers: [removed, other], spares: [fourth] }) => {
      s.put("k", "1")
      s.addCaughtUp("k", fourth)
      const region = s.region("k")
      s.untilReplicated(region.id)
      const commit = s.status(leader, region.id)!.commitIndex
      s.isolate(removed)
      // The two remaining followers receive the removal but never learn that it is committed, so they still count four
      // voters.
      const lost = s.wires.lose(({ message }, from) => from === leader && (message?.commit ?? 0) > commit)
      s.ask(leader, region, change(remove(peerOn(region, removed)!)))
      s.untilReported(region.id, (known) => known.region?.peers.length === 3)
      s.kill(leader)
      lost.end()
      s.forMs(3 * impatient.stalePeerCheckMs)
      for (const store of [other, fourth]) {
        s.assert(s.status(store, region.id)?.region.peers.length === 4, `${store.host.name} has applied the removal`)
      }
      s.heal()
      s.put("k", "2")
      untilGone(s, removed, region.id)
    }
  },
  "new-peer-outlives-an-old-membership": {
    what: "a new peer without data stays, although the scheduler and a member that it can reach do not know it yet",
    options: { stores: 4, store: impatient },
    plot: (s, { region: { id }, store: leader, followers: [behind, current], spares: [empty] }) => {
      s.put("k", "1")
      s.untilReplicated(id)
      const { network, scheduler } = s.cluster
      const learner = metapb.Peer.create({ id: s.newId(), storeId: empty.storeId, role: PeerRole.Learner })
      network.partition([[leader.host], scheduler.hosts])
      s.partition([leader, current], [behind])
      const gate = s.wires.gate((_head, _from, to) => (to === empty ? "break" : undefined))
      s.admin(leader, s.region("k"), change(addLearner(learner)))
      s.until("the new peer exists without data", () => s.status(empty, id)?.region.peers.length === 0)
      s.partition([leader, current], [empty])
      s.forMs(3 * impatient.stalePeerCheckMs)
      s.assert(s.knownRegion(id)?.region?.peers.length === 3, "the scheduler has learned of the new peer")
      s.assert(s.status(behind, id)?.region.peers.length === 3, "the member has learned of the new peer")
      s.assert(s.status(empty, id)?.peerId === learner.id, "the new peer was destroyed")
      gate.end()
      s.heal()
      s.holds(empty, "k", "1")
    }
  },
  stale_peer_without_data: {
    what: "a peer that is removed before its first snapshot stays removed when late messages for it arrive, also after a restart",
    options: { stores: 4, store: impatient },
    plot: (s, { region: { id }, spares: [empty] }) => {
      s.put("k", "1")
      const gate = s.wires.gate((_head, _from, to) => (to === empty ? "break" : undefined))
      // Record all messages to the peer, to deliver them a second time later.
      const echo = s.wires.record((message, _from, to) => to === empty && message.regionId === id)
      const role = s.rng.pick([PeerRole.Learner, PeerRole.Voter])
      const removed = s.addPeer("k", empty, role)
      s.until("the new peer exists without data", () => s.status(empty, id)?.region.peers.length === 0)
      // Force an election, so that a voter also receives vote requests.
      if (role === PeerRole.Voter) s.transferLeader("k", s.followers("k").find((one) => one !== empty)!)
      s.forMs(s.rng.double() * 100)
      s.removePeer("k", empty)
      s.until("the peer is destroyed", () => s.status(empty, id) === undefined)
      s.assert(echo.count > 0, "nothing was sent to it")
      echo.end()
      echo.deliver()
      s.forMs(50)
      s.assert(s.status(empty, id) === undefined, "late messages created the removed peer again")
      s.restart(empty)
      echo.deliver()
      s.forMs(50)
      s.assert(s.status(empty, id) === undefined, "late messages created the removed peer again after a restart")
      gate.end()
      const again = s.addPeer("k", empty)
      s.holds(empty, "k", "1")
      echo.deliver()
      s.forMs(50)
      s.assert(again.id !== removed.id && s.status(empty, id)?.peerId === again.id, "the store has another peer")
    }
  },
  stale_learner: {
    what: "a learner that was removed while it was isolated asks the scheduler and is destroyed",
    options: { stores: 4, store: impatient },
    plot: (s, { region: { id }, spares: [learner] }) => {
      s.put("k", "1")
      s.addPeer("k", learner, PeerRole.Learner)
      s.holds(learner, "k", "1")
      s.cutOff(learner)
      s.removePeer("k", learner)
      s.forMs(s.rng.double() * 700)
      s.assert(s.local(learner, "k") === "1", "the learner was destroyed although no message could reach it")
      s.heal()
      untilGone(s, learner, id)
    }
  },
  readd_peer: {
    what: "a new peer replaces an old one on the same store, which was isolated while the old one was removed",
    plot: (s, { region: { id }, followers: [store] }) => {
      s.put("k1", "1")
      s.holds(store, "k1", "1")
      const old = s.status(store, id)!.peerId
      s.isolate(store)
      s.removePeer("k1", store)
      const added = s.addPeer("k1", store)
      s.put("k2", "2")
      s.assert(s.status(store, id)?.peerId === old, "the old peer was destroyed although no message could reach it")
      s.heal()
      s.holds(store, "k2", "2")
      s.holds(store, "k1", "1")
      s.assert(s.status(store, id)?.peerId === added.id, "the store does not have the new peer")
    }
  },
  safe_tombstone_gc: {
    what: "a removed peer stays removed when late messages for it arrive, also after restarts and power losses",
    options: { stores: 4 },
    plot: (s) => {
      for (let i = 0; i < 5; i++) s.put(`k${i}`, "v")
      const { id } = s.region("k")
      const [store] = s.followers("k")
      s.holds(store, "k4", "v")
      const echo = s.wires.record((message, _from, to) => to === store && message.regionId === id)
      // Force an election, so that the recording includes vote requests, which can create peers.
      s.transferLeader("k", s.followers("k").find((one) => one !== store)!)
      s.put("k5", "v")
      s.forMs(100)
      if (s.rng.chance(0.5)) s.crashAtWrite(store)
      s.removePeer("k", store)
      s.forMs(s.rng.double() * 40)
      store.disk.disarm()
      s.start(store)
      echo.end()
      untilGone(s, store, id)
      for (let round = 0; round < 3; round++) {
        echo.deliver()
        s.forMs(s.rng.double() * 200)
        s.assert(s.status(store, id) === undefined, "late messages created the removed peer again")
        if (s.rng.chance(0.5)) s.restart(store)
        else {
          s.stop(store)
          s.start(store)
        }
      }
      s.assert(s.entries(store) === 0, "the store has data of the removed peer")
      s.addCaughtUp("k", store)
    }
  },
  fast_destroy: {
    what: "a region that returns to a store has all its data, although the store lost power while it deleted the old data",
    plot: (s) => {
      for (let i = 0; i < 10; i++) s.put(`k${i}`, "v")
      const [store] = s.followers("k")
      for (let round = 0; round < 4; round++) {
        s.holds(store, "k9", "v")
        const { store: leading, region } = s.leader("k")
        if (leading === store) s.transferLeader("k", s.followers("k")[0])
        s.rng.chance(0.5) ? s.kill(store) : s.crashAtWrite(store)
        s.removePeer("k", store)
        s.forMs(s.rng.double() * 40)
        store.disk.disarm()
        if (!store.host.isUp) s.start(store)
        if (s.rng.chance(0.5)) untilEmpty(s, store, region.id)
        const added = s.addPeer("k", store)
        s.until("the new peer exists", () => s.status(store, region.id)?.peerId === added.id)
        s.put(`round${round}`, "v")
        s.holds(store, `round${round}`, "v")
        s.assert(peerOn(s.region("k"), store)?.id === added.id, "the region does not have the new peer")
      }
      s.mustGet("k0", "v")
    }
  }
}
