/**
 * Scenarios of elections during partitions, with PreVote and CheckQuorum. They are named after the tests of TiKV and
 * etcd/raft. A minority of the five peers must not raise its term, because a higher term would depose the leader after
 * the partition.
 */

import type { SimStore } from "@reefkv/sim"
import { eraftpb } from "@reefkv/wire"
import { type CalmChange, electionMs, type Scenario, type Scenarios } from "../calm.ts"
import type { Led, Steps } from "../steps.ts"

const { MessageType } = eraftpb
const five: CalmChange = { stores: 5, scheduler: { maxReplicas: 5 } }

/** Counts the vote and pre-vote requests of these stores from now on. */
const votesOf = (s: Steps, stores: ReadonlyArray<SimStore>) => {
  const counted = (type: eraftpb.MessageType) =>
    s.wires.record(({ message }, from) => message?.msgType === type && stores.includes(from))
  const preVotes = counted(MessageType.MsgRequestPreVote)
  const votes = counted(MessageType.MsgRequestVote)
  return {
    get preVotes() {
      return preVotes.count
    },
    get votes() {
      return votes.count
    }
  }
}
const termOn = (s: Steps, store: SimStore, { region }: Led): number => s.status(store, region.id)?.term ?? 0

const begin = (s: Steps): Led => {
  s.put("k", "1")
  for (const store of s.followers("k")) s.holds(store, "k", "1")
  return s.leader("k")
}
const partedMs = electionMs * 6

type Part = "majority" | "minority"
/** The requests that the observed side of the partition must send. */
interface Expected {
  readonly what: string
  readonly preVotes: boolean
  readonly votes: boolean
}
const parted = (leaderIn: Part, observed: Part, { what, preVotes, votes }: Expected): Scenario => ({
  what,
  options: five,
  plot: (s) => {
    const led = begin(s)
    const others = s.followers("k")
    const beside = leaderIn === "majority" ? 2 : 1
    const withLeader = [led.store, ...others.slice(0, beside)]
    const without = others.slice(beside)
    const here = observed === leaderIn ? withLeader : without
    const sent = votesOf(s, here)
    s.partition(withLeader, without)
    s.put("k", "2")
    s.forMs(partedMs)
    s.assert(sent.preVotes > 0 === preVotes, `the ${observed} sent ${sent.preVotes} pre-votes`)
    s.assert(sent.votes > 0 === votes, `the ${observed} sent ${sent.votes} vote requests`)
    if (!votes) for (const store of here) s.assert(termOn(s, store, led) === led.status.term, "a term rose")
    s.heal()
    for (const store of s.stores) s.holds(store, "k", "2")
    const { store, status } = s.leader("k")
    if (leaderIn === "majority") {
      s.assert(store === led.store && status.term === led.status.term, "the leader changed")
    } else s.assert(without.includes(store) && status.term > led.status.term, "the majority elected no leader")
  }
})

export const elections: Scenarios = {
  prevote_partition_leader_in_majority_detect_in_majority: parted("majority", "majority", {
    what: "the majority keeps its leader and sends no vote request",
    preVotes: false,
    votes: false
  }),
  prevote_partition_leader_in_majority_detect_in_minority: parted("majority", "minority", {
    what: "a minority without the leader sends pre-votes only, and its term does not rise",
    preVotes: true,
    votes: false
  }),
  prevote_partition_leader_in_minority_detect_in_majority: parted("minority", "majority", {
    what: "a majority without the leader elects a new one with a higher term",
    preVotes: true,
    votes: true
  }),
  prevote_partition_leader_in_minority_detect_in_minority: parted("minority", "minority", {
    what: "a leader in the minority steps down, and no term rises there",
    preVotes: true,
    votes: false
  }),
  prevote_reboot_majority_followers: {
    what: "two of five members neither commit nor raise their term, and continue when the others are back",
    options: five,
    plot: (s) => {
      const led = begin(s)
      const others = s.followers("k")
      const dead = others.slice(0, 3)
      const alive = [led.store, others[3]!]
      const votes = votesOf(s, alive)
      for (const store of dead) s.kill(store)
      s.forMs(partedMs)
      s.assert(votes.votes === 0, "a minority asked for votes")
      for (const store of alive) s.assert(termOn(s, store, led) === led.status.term, "a term rose")
      for (const store of dead) s.start(store)
      s.put("k", "2")
      for (const store of s.stores) s.holds(store, "k", "2")
    }
  },
  prevote_reboot_minority_followers: {
    what: "the leader and its term stay while two of five members restart",
    options: five,
    plot: (s) => {
      const led = begin(s)
      const dead = s.followers("k").slice(0, 2)
      for (const store of dead) s.rng.chance(0.5) ? s.kill(store) : s.stop(store)
      s.put("k", "2")
      s.forMs(partedMs * s.rng.double())
      for (const store of dead) s.start(store)
      for (const store of dead) s.holds(store, "k", "2")
      s.forMs(electionMs * 2)
      const now = s.leader("k")
      s.assert(now.store === led.store && now.status.term === led.status.term, "the leader changed")
    }
  },
  prevote_isolated_follower_leader_does_not_change: {
    what: "the leader and its term stay while a follower is cut off again and again, in one direction or both",
    plot: (s) => {
      const led = begin(s)
      const [lone] = s.followers("k")
      for (let i = 0; i < 3; i++) {
        // If the follower is cut off only from the leader, it still reaches the other follower. It could get that
        // follower's vote as long as its own log is complete.
        const way = s.rng.pick(["from all", "from and to all", "from and to the leader"] as const)
        for (const other of way === "from and to the leader" ? [led.store] : s.stores.filter((one) => one !== lone)) {
          s.cut(other, lone)
          if (way !== "from all") s.cut(lone, other)
        }
        const untilMs = s.world.nowMs + electionMs * s.rng.between(1, 10)
        while (s.world.nowMs < untilMs) {
          if (way !== "from and to the leader") s.put("k", `${i}`)
          s.forMs(s.rng.between(1, 50))
        }
        s.heal()
        s.put("k", `${i}`)
        s.holds(lone, "k", `${i}`)
        s.forMs(electionMs)
      }
      const now = s.leader("k")
      s.assert(now.store === led.store && now.status.term === led.status.term, "the leader changed")
    }
  },
  prevote_pair_isolated: {
    what: "two peers that were removed while they were isolated together do not elect a leader, and are destroyed afterwards",
    options: { ...five, store: { stalePeerCheckMs: 500 } },
    plot: (s) => {
      const led = begin(s)
      const pair = s.followers("k").slice(0, 2)
      s.partition(pair, [...s.stores.filter((store) => !pair.includes(store))])
      s.cluster.network.partition([pair.map(({ host }) => host), [s.cluster.scheduler.host]])
      for (const store of pair) s.removePeer("k", store)
      s.put("k", "2")
      s.forMs(partedMs)
      for (const store of pair) s.assert(s.status(store, led.region.id)?.role !== "leader", "one of the pair leads")
      s.heal()
      s.until("both peers are destroyed", () => pair.every((store) => s.status(store, led.region.id) === undefined))
      s.mustGet("k", "2")
    }
  },
  prevote_create_peer_from_pre_vote: {
    what: "a pre-vote creates the peer of a new voter that the restarted leader needs for its election",
    options: { stores: 2, scheduler: { maxReplicas: 1 } },
    plot: (s, { store, region, spares: [other] }) => {
      s.put("k", "1")
      const deaf = s.wires.lose((_message, _from, to) => to === other)
      s.addPeer("k", other)
      s.forMs(s.rng.double() * 50)
      s.assert(s.status(other, region.id) === undefined, "the new peer exists")
      s.kill(store)
      deaf.end()
      const others = s.wires.lose(({ message }) => message?.msgType === MessageType.MsgAppend)
      s.start(store)
      s.until("the peer exists", () => s.status(other, region.id) !== undefined)
      others.end()
      s.mustGet("k", "1")
      s.put("k", "2")
      s.mustGet("k", "2")
    }
  },
  checkquorum: {
    what: "a leader that receives no answers steps down and acknowledges no write",
    options: five,
    plot: (s) => {
      const led = begin(s)
      // Cut only the links to the leader. The followers still receive its messages, but their responses are lost.
      for (const other of s.stores) if (other !== led.store) s.cut(other, led.store)
      const lone = s.askWrite(led.store, led.region, "k", "lone")
      s.until("the leader steps down", () => s.status(led.store, led.region.id)?.role !== "leader", electionMs * 3)
      s.put("k", "2")
      s.assert(lone.result?._tag !== "Written", "a write without acknowledgements was committed")
      s.heal()
      s.holds(led.store, "k", s.get("k"))
      s.put("k", "3")
      for (const store of s.stores) s.holds(store, "k", "3")
    }
  },
  "transfer-to-restarted-peer": {
    what: "a transfer to a peer that has restarted does not wait for the vote of the old leader, whose disk may be slow",
    plot: (s) => {
      const { region, store } = begin(s)
      const target = s.followers("k")[0]!
      s.kill(target)
      s.restart(target)
      s.forMs(electionMs * 2)
      s.wires.lose(({ message }, from) => from === store && message?.msgType === MessageType.MsgRequestVoteResponse)
      const peer = region.peers.find(({ storeId }) => storeId === target.storeId)!
      s.admin(store, region, { type: "transferLeader", peer })
      s.until("the target leads", () => s.status(target, region.id)?.role === "leader", electionMs / 2)
    }
  }
}
