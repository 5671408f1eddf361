/**
 * Scenarios of hibernation, in which a Raft group without requests stops sending heartbeats. Some are named after
 * TiKV's tests.
 */

import type { SimStore } from "@reefkv/sim"
import { isAppend, typeOf } from "@reefkv/sim"
import { eraftpb, metapb } from "@reefkv/wire"
import { electionMs, type Scenario, type Scenarios } from "../calm.ts"
import { type Led, peerOn, type Steps } from "../steps.ts"

const sleepy = { hibernateAfterTicks: 30 }

const isAsleep = (store: SimStore, regionId: number): boolean =>
  store.running?.handle.peers.get(regionId)?.hibernating === true

/** Waits until every replica of the key's region hibernates and all messages have arrived. */
const asleep = (s: Steps, key = "k"): Led => {
  const { region } = s.leader(key)
  s.until("every replica hibernates", () =>
    region.peers.every(({ storeId }) => isAsleep(s.cluster.storeOf(storeId)!, region.id))
  )
  s.forMs(20)
  return s.leader(key)
}
const sleeping = (s: Steps): Led => {
  s.put("k", "1")
  return asleep(s)
}

/** The leader's store is lost while every replica hibernates. */
const leaderLost = (what: string, lose: (s: Steps, store: SimStore) => void): Scenario => ({
  what,
  options: { store: sleepy },
  plot: (s) => {
    const { store, status, region } = sleeping(s)
    s.forMs(s.rng.double() * 1_000)
    lose(s, store)
    s.until("another leader", () => (s.leads(region.id)?.status.term ?? 0) > status.term, 3_000)
    s.put("k", "2")
    const read = s.askRead(store, region, "k")
    s.forMs(s.rng.double() * 100)
    s.assert(read.result?._tag !== "Read", "the old leader served a read")
    store.host.resume()
    s.heal()
    s.start(store)
    s.holds(store, "k", "2")
    asleep(s)
  }
})

export const hibernation: Scenarios = {
  "hibernating-leader-splits": {
    what: "a leader that hibernates when its split check ends sends the split again if the first appends are lost",
    options: { store: { ...sleepy, regionMaxBytes: 3_000, regionSplitBytes: 2_000, splitCheckIntervalMs: 5_000 } },
    plot: (s, { store }) => {
      const { handle } = store.running!
      s.until("a round of checks has just passed", () => handle.nextSplitCheckMs - handle.nowMs > 4_500)
      s.fill("w", 40, 100)
      asleep(s)
      const lost = s.wires.lose(isAppend)
      s.until("the split is proposed", () => s.countOf("SplitProposed") > 0)
      s.forMs(electionMs / 2)
      lost.end()
      s.until("the region is split", () => s.countOf("SplitApplied") > 0, 5 * electionMs)
    }
  },
  hibernate_idle: {
    what: "a hibernating group sends no messages and keeps its leader; a write wakes it",
    options: { store: sleepy },
    plot: (s) => {
      const led = sleeping(s)
      const said = s.wires.record(({ message }) => message !== undefined)
      s.forMs(3_000)
      s.assert(said.count === 0, `${said.count} messages were sent by a hibernating group`)
      s.assert(s.leader("k").status.term === led.status.term, "there was an election")
      for (const { running } of s.stores) {
        const raft = running?.handle.peers.get(led.region.id)?.raft
        s.assert(raft?.isResting === true, "a hibernating peer keeps the whole state of Raft")
      }
      s.put("k", "2")
      for (const store of s.stores) s.holds(store, "k", "2")
      asleep(s)
    }
  },
  hibernate_read: {
    what: "a hibernating leader has no lease: it asks its quorum before it serves a read",
    options: { store: sleepy },
    plot: (s) => {
      const { store } = sleeping(s)
      s.forMs(electionMs * (1 + 3 * s.rng.double()))
      const byLease = s.counter(store, "readsByLease")
      s.mustGet("k", "1")
      s.assert(s.counter(store, "readsByLease") === byLease, "a hibernating leader served a read by its lease")
    }
  },
  hibernate_proposal_prevent_sleep: {
    what: "a group does not hibernate before every replica has the last write",
    options: { store: sleepy },
    plot: (s, { followers: [behind] }) => {
      s.put("k", "1")
      const lost = s.wires.lose((message, from, to) => to === behind && isAppend(message, from, to))
      s.put("k", "2")
      const { store, region } = s.leader("k")
      for (let i = 0; i < 60; i++) {
        s.forMs(20)
        s.assert(!isAsleep(store, region.id), "the leader hibernates although a replica lacks a write")
      }
      lost.end()
      s.holds(behind, "k", "2")
      asleep(s)
    }
  },
  hibernate_single_voter_restart: {
    what: "a group with one voter leads and serves at once after a restart",
    options: { store: sleepy, scheduler: { maxReplicas: 1 } },
    plot: (s) => {
      const { store } = sleeping(s)
      s.restart(store)
      s.mustGet("k", "1")
      s.put("k", "2")
      asleep(s)
    }
  },
  hibernate_prompt_learner: {
    what: "a learner that is added to a hibernating group gets its data at once",
    options: { stores: 4, store: sleepy },
    plot: (s) => {
      sleeping(s)
      const [spare] = s.spares("k")
      s.addPeer("k", spare, metapb.PeerRole.Learner)
      s.holds(spare, "k", "1", 500)
      asleep(s)
    }
  },
  hibernate_transfer_leader_delay: {
    what: "a group does not hibernate during a leadership transfer, however late MsgTimeoutNow arrives",
    options: { store: sleepy },
    plot: (s) => {
      const { store, region } = sleeping(s)
      const order = s.wires.hold((message) => typeOf(message) === eraftpb.MessageType.MsgTimeoutNow)
      const [to] = s.followers("k")
      s.ask(store, region, { type: "transferLeader", peer: peerOn(region, to)! })
      s.until("MsgTimeoutNow is under way", () => order.count > 0)
      s.assert(!isAsleep(store, region.id), "the leader hibernates during its transfer")
      s.forMs(s.rng.double() * 600)
      order.release()
      s.put("k", "2")
      for (const one of s.stores) s.holds(one, "k", "2")
      asleep(s)
    }
  },
  hibernate_split_delay: {
    what: "neither region of a split hibernates before a slow follower has applied the split",
    options: { store: sleepy },
    plot: (s) => {
      s.put("a", "1")
      const parent = s.region("a").id
      const [slow] = s.followers("a")
      const lost = s.wires.lose(
        (message, from, to) => to === slow && message.regionId === parent && isAppend(message, from, to)
      )
      s.split("m")
      const child = s.region("a").id
      for (let i = 0; i < 50; i++) {
        s.forMs(20)
        for (const id of [parent, child]) {
          s.assert(!s.stores.some((store) => store !== slow && isAsleep(store, id)), `region ${id} hibernates`)
        }
      }
      lost.end()
      asleep(s, "a")
      asleep(s, "z")
      s.holds(slow, "a", "1")
    }
  },
  hibernate_leader_dies_asleep: leaderLost(
    "a hibernating group elects a new leader when its leader's store fails, without any request",
    (s, store) => (s.rng.chance(0.5) ? s.kill(store) : s.stop(store))
  ),
  hibernate_leader_cut_off_asleep: leaderLost(
    "a hibernating group elects a new leader when its leader is isolated, and the old one serves no read",
    (s, store) => s.isolate(store)
  ),
  hibernate_leader_frozen_asleep: leaderLost(
    "a hibernating group elects a new leader when its leader's process is frozen and its connections stay open",
    (_s, store) => store.host.pause()
  ),
  hibernate_store_down: {
    what: "a group does not hibernate while one of its stores is down",
    options: { store: sleepy },
    plot: (s, { followers: [down] }) => {
      s.put("k", "1")
      s.kill(down)
      const { store, region } = s.leader("k")
      for (let i = 0; i < 80; i++) {
        s.forMs(20)
        s.assert(!isAsleep(store, region.id), "the group hibernates although one of its stores is down")
      }
      s.start(down)
      asleep(s)
      s.holds(down, "k", "1")
    }
  },
  hibernate_restart_asleep: {
    what: "a hibernating group serves requests after one store, or all stores, have restarted",
    options: { store: sleepy },
    plot: (s) => {
      sleeping(s)
      const [one] = s.followers("k")
      s.restart(one)
      s.forMs(s.rng.double() * 300)
      s.mustGet("k", "1")
      asleep(s)
      s.restartAll()
      s.mustGet("k", "1")
      asleep(s)
    }
  }
}
