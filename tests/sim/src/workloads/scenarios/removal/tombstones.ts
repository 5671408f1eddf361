/** Peers that are destroyed: their tombstones, their votes and their data. */

import type { SimStore } from "@reefkv/sim"
import { isAppend, isVote, typeOf } from "@reefkv/sim"
import { eraftpb, metapb, type raft_serverpb } from "@reefkv/wire"
import type { Outcome } from "../../KvClient.ts"
import { electionMs, leaseMs, type Scenarios } from "../calm.ts"
import { addVoter, change, peerOn, remove } from "../steps.ts"

const { Learner } = metapb.PeerRole

/**
 * A large value. After `writesOfLarge` writes of it, the region's estimated size exceeds `inlineDeleteBytesMax`, so a
 * background worker deletes the region's data.
 */
const largeValue = "x".repeat(120_000)

const writesOfLarge = 10

const { Voter } = metapb.PeerRole
const { MsgAppendResponse } = eraftpb.MessageType

export const tombstones: Scenarios = {
  "found/leader-commits-its-own-removal": {
    what: "one of two voters leads alone after the other one committed its own removal and told no other peer",
    plot: (s) => {
      s.put("k", "1")
      s.removePeer("k", s.followers("k")[0])
      const { store: stays, region } = s.leader("k")
      const goes = s.followers("k")[0]
      const before = s.status(stays, region.id)!.lastIndex
      // The removal is in both logs, but the leader receives no acknowledgement.
      const answers = s.wires.lose((message, from) => from === goes && typeOf(message) === MsgAppendResponse)
      s.ask(stays, region, change(remove(peerOn(region, goes)!)))
      s.until("the removal is in the other log", () => (s.status(goes, region.id)?.lastIndex ?? 0) > before)
      // The restarted leader wins no election, and does not learn of the commit.
      s.wires.lose((message, from) => from === stays && isVote(message, from, goes))
      const news = s.wires.lose((message, from) => from === goes && (message.message?.commit ?? 0) > before)
      s.restart(stays)
      answers.end()
      s.until("the removed peer is destroyed", () => s.status(goes, region.id) === undefined)
      s.assert(news.count > 0, "no message with the commit index was lost")
      s.assert(s.status(stays, region.id)!.region.peers.length === 2, "the remaining voter has applied the removal")
      if (s.rng.chance(0.5)) s.restart(goes)
      s.wires.end()
      s.put("k", "2")
      s.assert(s.region("k").peers.length === 1, "the removal was not applied")
    }
  },
  "found/vote-promise-after-power-loss": {
    what: "a restarted peer keeps its vote promise although its data is from the time when it was the only voter",
    plot: (s, { store: first, region }) => {
      s.put("k", "1")
      first.disk.losesAll = true
      for (let round = 0; round < 8; round++) {
        s.transferLeader("k", s.rng.pick(s.stores.filter((store) => store !== first)))
        const { store: leading, status } = s.leader("k")
        const deaf = s.stores.find((store) => store !== first && store !== leading)!
        s.holds(deaf, "k", "1")
        s.forMs(30)
        // Cut this follower off from the leader, so that it asks for votes. The first peer must reject the requests
        // while it receives heartbeats.
        s.cut(leading, deaf)
        s.forMs(s.rng.between(electionMs, 3 * electionMs))
        const diedMs = s.world.nowMs
        s.kill(first)
        s.start(first)
        s.isolate(leading)
        const another = (): boolean => (s.cluster.leaderOf(region.id)?.status.term ?? 0) > status.term
        s.until("another peer leads", another, 3_000)
        const tookMs = s.world.nowMs - diedMs
        s.assert(tookMs > leaseMs, `another peer leads ${tookMs} ms after the first one has confirmed the lease`)
        s.heal()
      }
    }
  },
  "found/leader-fails-after-tombstone-message": {
    what: "two voters elect a leader after the old one failed, although only the removed peer knows that its removal is committed",
    options: { stores: 4, network: { reorder: false } },
    plot: (s) => {
      s.put("k", "1")
      s.addPeer("k", s.spares("k")[0])
      const { store: leading, region, status } = s.leader("k")
      const [goes, knows, lags] = s.followers("k")
      for (const store of [goes, knows, lags]) s.holds(store, "k", "1")
      s.until("all followers know the commit index", () =>
        [goes, knows, lags].every((one) => s.status(one, region.id)!.commitIndex >= status.lastIndex)
      )
      const { lastIndex } = s.leader("k").status
      s.wires.lose((message, _from, to) => to === lags && isAppend(message, leading, lags))
      const tellsOfIt = (message: raft_serverpb.RaftMessage): boolean =>
        !message.isTombstone && (message.message?.commit ?? 0) > lastIndex
      s.wires.lose((message, from) => from === leading && tellsOfIt(message))
      s.ask(leading, region, change(remove(peerOn(region, goes)!)))
      s.until("the removed peer is destroyed", () => s.status(goes, region.id) === undefined)
      s.kill(leading)
      s.assert(s.status(knows, region.id)!.lastIndex > lastIndex, "no remaining voter has the removal in its log")
      s.assert(s.status(knows, region.id)!.commitIndex <= lastIndex, "a remaining voter knows that it is committed")
      if (s.rng.chance(0.5)) s.restart(goes)
      s.wires.end()
      s.put("k", "2")
      s.assert(s.region("k").peers.length === 3, "the removal was not applied")
    }
  },
  "found/tombstone-without-member-list": {
    what: "a voter is not destroyed after it asked for a vote at a store whose tombstone has no member list",
    options: { stores: 4 },
    plot: (s, { store: leading, region, followers: [lags], spares: [spare] }) => {
      s.put("k", "1")
      s.wires.gate((_head, _from, to) => (to === spare ? "hold" : undefined))
      const peer = metapb.Peer.create({ id: s.newId(), storeId: spare.storeId, role: Voter })
      s.ask(leading, region, change(addVoter(peer)))
      const knows = (): boolean => peerOn(s.status(lags, region.id)!.region, spare) !== undefined
      s.until("the other voters know the new peer", knows)
      s.until("the new peer exists without data", () => s.status(spare, region.id) !== undefined)
      const { commitIndex } = s.status(lags, region.id)!
      const lost = s.wires.lose((message, _from, to) => to === lags && (message.message?.commit ?? 0) > commitIndex)
      s.removePeer("k", spare)
      s.until("the new peer is destroyed", () => s.status(spare, region.id) === undefined)
      for (const other of s.stores) if (other !== lags && other !== spare) s.cut(other, lags)
      lost.end()
      s.forMs(5 * electionMs)
      s.assert(s.status(lags, region.id) !== undefined, "a voter was destroyed")
      s.heal()
      s.put("k", "2")
      s.holds(lags, "k", "2")
    }
  },
  "found/removed-while-hibernating": {
    what: "a hibernating replica is destroyed soon after its removal, although the message about it was lost",
    options: { store: { hibernateAfterTicks: 30 } },
    plot: (s) => {
      // Split, so that the stores share a second region and keep sending each other keep-alive messages.
      s.split("m")
      s.put("k", "1")
      const { store: leading, region } = s.leader("k")
      const asleep = (store: SimStore): boolean => store.running?.handle.peers.get(region.id)?.hibernating === true
      s.until("every replica hibernates", () => s.stores.every(asleep))
      s.forMs(20)
      const [goes] = s.followers("k")
      s.cut(leading, goes)
      s.admin(leading, region, change(remove(peerOn(region, goes)!)))
      s.until("the conf change is applied", () => s.status(leading, region.id)!.region.peers.length === 2)
      s.forMs(s.rng.between(5, 40))
      s.heal()
      s.assert(s.status(goes, region.id) !== undefined, "the peer was destroyed although no message could reach it")
      s.until("the removed peer is destroyed", () => s.status(goes, region.id) === undefined, 2_000)
    }
  },

  "found/region-destroyed-under-log-gc": {
    what: "a store continues when a peer is destroyed while log GC waits for its sync",
    options: { stores: 4, store: { logGcIntervalMs: 20, logGcThreshold: 5, logGcCountLimit: 10 } },
    plot: (s) => {
      s.put("a", "1")
      s.split("m")
      const victim = s.followers("a")[0]
      victim.disk.stallDataMs = s.rng.between(30, 120)
      for (let i = 0; i < 20; i++) s.put("a", `${i}`)
      s.removePeer("a", victim)
      for (let i = 0; i < 20; i++) s.put("z", `${i}`)
      s.forMs(300)
      s.assert(victim.host.isUp && victim.diskFailures === 0, "the store has ended")
      victim.disk.stallDataMs = 0
      s.holds(victim, "z", "19")
    }
  },

  /**
   * Six large regions are removed from a store with a slow disk, where a worker deletes their data one after the other. The last
   * region returns before its old data is deleted.
   */
  "safeguard/region-returns-before-its-data-is-deleted": {
    what: "a large region that returns to a store keeps its new data while the old data is still being deleted",
    options: { stores: 4, store: { regionMaxBytes: 1e9, regionSplitBytes: 1e9, snapshotTimeoutMs: 20_000 } },
    plot: (s) => {
      const keys = ["b", "c", "d", "e", "f", "g"]
      for (const key of keys) s.split(key)
      const last = s.leader("g")
      const goes = s.followers("g")[0]
      for (const key of keys) {
        if (s.leader(key).store === goes) s.transferLeader(key, s.followers(key)[0])
        const client = s.newClient()
        for (let i = 0; i < writesOfLarge; i++) {
          const value = `${i}${largeValue}`
          s.run.wait<Outcome>(`put ${key}`, (done) => client.put(key, done, value))
        }
      }
      for (const key of keys) s.holds(goes, key, `${writesOfLarge - 1}${largeValue}`)
      goes.disk.stallDataMs = s.rng.between(40, 80)
      const asked = keys.map((key) => {
        const led = s.leader(key)
        return s.ask(led.store, led.region, change(remove(peerOn(led.region, goes)!)))
      })
      s.until("all are removed", () => asked.every(({ result }) => result !== undefined), 10_000)
      s.until("the last peer is destroyed", () => s.status(goes, last.region.id) === undefined, 5_000)
      s.addPeer("g", goes, Learner)
      s.holds(goes, "g", `${writesOfLarge - 1}${largeValue}`, 20_000)
      goes.disk.stallDataMs = 0
      s.forMs(500)
      s.assert(s.local(goes, "g") !== undefined, "the new data was deleted")
    }
  }
}
