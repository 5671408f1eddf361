/** Scenarios of conf changes that some peers do not learn of in time. They are named after TiKV's tests. */

import { isAppend } from "@reefkv/sim"
import { epochOf, metapb } from "@reefkv/wire"
import type { Scenarios } from "../calm.ts"
import { addLearner, addVoter, change, peerOn, remove } from "../steps.ts"

const { PeerRole } = metapb

export const membership: Scenarios = {
  conf_change_safe: {
    what: "a leader in the minority never commits a removal, and the members stay as they were",
    options: { stores: 5, scheduler: { maxReplicas: 5 } },
    plot: (s, { store, region }) => {
      s.put("k", "1")
      const [beside, ...others] = s.followers("k")
      s.partition([store, beside!], others)
      const asked = s.ask(store, region, change(remove(peerOn(region, others[0]!)!)))
      s.put("k", "2")
      s.heal()
      s.answerOf(asked)
      s.assert(asked.result?._tag !== "AdminDone", "the removal was committed")
      s.holds(store, "k", "2")
      s.assert(s.region("k").peers.length === 5, "a peer was removed")
      s.assert(epochOf(s.region("k")).confVer === epochOf(region).confVer, "membership changed")
    }
  },
  transfer_leader_safe: {
    what: "a leadership transfer to a peer that lacks entries, does not exist, or fails loses no write",
    plot: (s, { store, region, followers: [behind] }) => {
      s.put("k", "1")
      const lost = s.wires.lose((message, from, to) => to === behind && isAppend(message, from, to))
      s.put("k", "2")
      s.admin(store, region, { type: "transferLeader", peer: peerOn(region, behind)! })
      s.put("k", "3")
      s.assert(s.leader("k").store !== behind, "a peer that lacks entries became the leader")
      lost.end()
      s.transferLeader("k", behind)
      s.mustGet("k", "3")
      const led = s.leader("k")
      const to = (peer: metapb.Peer) => s.admin(led.store, led.region, { type: "transferLeader", peer })
      s.assert(
        to(metapb.Peer.create({ id: 999, storeId: 9 }))._tag === "Refused",
        "a transfer to an unknown peer was accepted"
      )
      s.assert(to(peerOn(led.region, led.store)!)._tag === "AdminDone", "a transfer to the leader itself was rejected")
      s.put("k", "4")
      // If the target fails during the transfer, writes wait for one election timeout at most.
      const [dying] = s.followers("k")
      const now = s.leader("k")
      s.ask(now.store, now.region, { type: "transferLeader", peer: peerOn(now.region, dying)! })
      s.forMs(s.rng.double() * 5)
      s.kill(dying)
      s.put("k", "5")
      s.start(dying)
      s.holds(dying, "k", "5")
    }
  },
  remove_node_on_partition: {
    what: "a peer that was removed while it was isolated learns of it from the answers to its vote requests",
    options: { store: { stalePeerCheckMs: 60_000 } },
    plot: (s, { region: { id }, followers: [removed] }) => {
      s.put("k", "1")
      s.holds(removed, "k", "1")
      s.isolate(removed)
      s.removePeer("k", removed)
      s.put("k", "2")
      s.assert(s.local(removed, "k") === "1", "the peer was destroyed although no message could reach it")
      s.heal()
      // The peer must learn of its removal from the other peers, because it would only ask the scheduler much later.
      s.until("the removed peer is destroyed", () => s.status(removed, id) === undefined, 5_000)
      s.until("its data is deleted", () => s.entries(removed) === 0)
    }
  },
  split_brain: {
    what: "two removed members that are a majority of the members they know do not elect a leader",
    options: { stores: 6 },
    plot: (s, { store, region, followers: old, spares }) => {
      s.put("k", "1")
      for (const spare of spares) s.addPeer("k", spare)
      s.partition([store, ...spares], old)
      // Remove the two old followers, which do not know the new members yet.
      for (const one of old) s.removePeer("k", one)
      s.put("k", "2")
      for (let i = 0; i < 50; i++) {
        s.forMs(20)
        for (const one of old) {
          s.assert(s.status(one, region.id)?.role !== "leader", `${one.host.name} leads without the new members`)
        }
      }
      s.mustGet("k", "2")
      s.heal()
      s.until("both removed peers are destroyed", () => old.every((one) => s.status(one, region.id) === undefined))
      s.mustGet("k", "2")
    }
  },
  learner_with_slow_snapshot: {
    what: "a learner that waits for its snapshot counts for no quorum, and is promoted when it has the data",
    options: { stores: 4 },
    plot: (s) => {
      s.put("k", "1")
      let slow = true
      const [store] = s.spares("k")
      s.wires.gate((_head, _from, to) => (to === store && slow ? "hold" : undefined))
      const learner = s.addPeer("k", store, PeerRole.Learner)
      const away = s.followers("k").find((one) => one !== store)!
      s.stop(away)
      // Two of three voters are a quorum. If the learner counted, three of four would be needed.
      s.put("k", "2")
      s.forMs(s.rng.double() * 500)
      s.assert(s.local(store, "k") === undefined, "the snapshot was not held")
      slow = false
      s.holds(store, "k", "2")
      s.mustAdmin(
        "the learner is promoted",
        "k",
        () => change(addVoter(learner)),
        ({ peers }) => peers.some(({ id, role }) => id === learner.id && role === PeerRole.Voter)
      )
      s.start(away)
      s.transferLeader("k", store)
      s.put("k", "3")
    }
  },
  after_remove_itself: {
    what: "a leader refuses to remove or demote itself; after a leadership transfer it can be removed",
    options: { stores: 4 },
    plot: (s, { store, region }) => {
      s.put("k", "1")
      const self = peerOn(region, store)!
      const [spare] = s.spares("k")
      const other = metapb.Peer.create({ id: s.newId(), storeId: spare.storeId })
      for (const command of [change(remove(self)), change(addLearner(self)), change(remove(self), addVoter(other))]) {
        const { _tag } = s.admin(store, region, command)
        s.assert(_tag !== "AdminDone", "a leader removed or demoted itself")
      }
      s.assert(epochOf(s.region("k")).confVer === epochOf(region).confVer, "membership changed")
      s.addPeer("k", spare)
      s.removePeer("k", store)
      s.until("the old leader's peer is destroyed", () => s.status(store, region.id) === undefined)
      const { _tag } = s.admin(store, region, { type: "split", splitKeys: [new Uint8Array([109])] })
      s.assert(_tag === "RegionNotFound", `the old leader answered ${_tag}`)
      s.put("k", "2")
    }
  }
}
