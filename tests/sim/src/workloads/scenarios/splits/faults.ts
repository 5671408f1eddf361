/**
 * Scenarios of splits with slow followers, lost votes, crashes and full mailboxes. They are named after TiKV's tests.
 */

import { isAppend, isVote } from "@reefkv/sim"
import { epochOf, metapb } from "@reefkv/wire"
import { electionMs, type Scenarios } from "../calm.ts"
import { addLearner, addVoter, bytesOf, change, peerOn, type Steps } from "../steps.ts"

const emptyPeer = metapb.Peer.create({ role: metapb.PeerRole.Learner })

/** Checks that the region was split at "m", and that all replicas of both regions apply writes. */
export const bothHalves = (s: Steps): void => {
  for (const key of ["a-half", "z-half"]) {
    s.put(key, "both")
    for (const { storeId } of s.region(key).peers) s.holds(s.cluster.storeOf(storeId)!, key, "both")
  }
  s.assert(s.region("a").id !== s.region("z").id, "the region was not split")
}

const sizes = { store: { regionMaxBytes: 3_000, regionSplitBytes: 2_000 } }
const value = "v".repeat(96)
const writtenBytes = 40 * (96 + 4)
const fill = (s: Steps): void => {
  for (let i = 100; i < 140; i++) s.put(`k${i}`, value)
}

export const splits: Scenarios = {
  node_quick_election_after_split: {
    what: "both regions of a split have a leader within one round trip, without an election timeout",
    plot: (s) => {
      s.put("a", "1")
      s.split("m")
      const beganMs = s.world.nowMs
      s.leader("a")
      s.leader("z")
      s.assert(s.world.nowMs - beganMs < electionMs, `a region had no leader for ${s.world.nowMs - beganMs} ms`)
      bothHalves(s)
    }
  },
  split_lost_request_vote: {
    what: "the new region elects a leader although its first vote requests are lost",
    plot: (s) => {
      s.put("a", "1")
      const parent = s.region("a").id
      const lost = s.wires.lose((message, from, to) => message.regionId !== parent && isVote(message, from, to), 6)
      s.split("m")
      bothHalves(s)
      s.assert(lost.count === 6, `${lost.count} votes were lost`)
      s.mustGet("a", "1")
    }
  },
  follower_slow_split: {
    what: "votes that arrive before a slow follower has applied the split count as soon as it has applied it",
    plot: (s, { followers: [slow, other] }) => {
      s.put("a", "1")
      const parent = s.region("a").id
      // Keep the third store from voting in the new region, so that the election needs the slow store.
      const cut = s.wires.lose((message, _from, to) => message.regionId !== parent && to === other)
      slow.disk.stallDataMs = 40
      s.split("m")
      const { id } = s.leader("a").region
      slow.disk.stallDataMs = 0
      cut.end()
      const momentOf = (type: "RegionCreated" | "LeaderElected"): number =>
        s.events.find(
          ({ store, event }) =>
            event.type === type && event.regionId === id && (type === "LeaderElected" || store === slow)
        )!.atMs
      const tookMs = momentOf("LeaderElected") - momentOf("RegionCreated")
      s.assert(
        tookMs < electionMs / 3,
        `the early votes did not count: no leader for ${tookMs} ms after the slow split`
      )
      bothHalves(s)
      s.assert(s.countOf("SnapshotSent") === 0, "a snapshot was sent")
      s.mustGet("a", "1")
    }
  },
  node_slow_split_does_not_cause_snapshot: {
    what: "a follower that misses the parent's log waits for the split; the new region sends it no snapshot",
    plot: (s, { followers: [slow] }) => {
      s.put("a", "1")
      const parent = s.region("a").id
      const lost = s.wires.lose(
        (message, from, to) => to === slow && message.regionId === parent && isAppend(message, from, to)
      )
      s.split("m")
      s.put("a", "2")
      s.forMs(300)
      s.assert(slow.running!.router.regions().length === 1, "the new region exists before the split is applied")
      lost.end()
      bothHalves(s)
      s.assert(s.countOf("SnapshotSent") === 0, "a snapshot was sent")
      s.holds(slow, "a", "2")
    }
  },
  split_race_with_conf_change: {
    what: "a split and a conf change that are proposed together never use one peer id twice",
    options: { stores: 4 },
    plot: (s, { spares: [spare], store, region }) => {
      s.put("a", "1")
      s.put("z", "1")
      const peer = { id: s.newId(), storeId: spare.storeId, role: 0, isWitness: false }
      const [first, second] = s.rng.shuffle([
        { type: "split", splitKeys: [bytesOf("m")] } as const,
        change(addVoter(peer))
      ])
      const asked = s.ask(store, region, first!)
      s.forMs(s.rng.double() * 4)
      const next = s.ask(store, region, second!)
      for (const one of [asked, next]) s.answerOf(one)
      s.split("m")
      s.mustAdmin(
        "the new peer of the right half",
        "z",
        () => change(addVoter(peer)),
        ({ peers }) => peers.some(({ id }) => id === peer.id)
      )
      const left = s.region("a")
      const right = s.region("z")
      const ids = [...left.peers, ...right.peers].map(({ id }) => id)
      s.assert(new Set(ids).size === ids.length, `a peer id is used twice: ${ids}`)
      s.assert(right.peers.length === 4, `the right half has ${right.peers.length} peers`)
      s.assert(
        left.peers.every(({ storeId }) => right.peers.some((other) => other.storeId === storeId)),
        "the left half is on a store that the parent was not on"
      )
      bothHalves(s)
    }
  },
  split_duplicated_batch: {
    what: "a split that is requested twice over a network that duplicates messages is applied once, with all of its keys or none",
    options: { network: { duplication: 0.3 } },
    plot: (s, { store, region }) => {
      s.put("a", "1")
      const cut = (...keys: ReadonlyArray<string>) => ({ type: "split", splitKeys: keys.map(bytesOf) }) as const
      for (const keys of [["m", "m"], ["m", "c"], []]) {
        const { _tag } = s.admin(store, region, cut(...keys))
        s.assert(_tag !== "AdminDone", `a split at [${keys}] was accepted`)
      }
      const both = [s.ask(store, region, cut("c", "m")), s.ask(store, region, cut("c", "m"))].map((one) =>
        s.answerOf(one)
      )
      const done = both.filter(({ _tag }) => _tag === "AdminDone").length
      s.assert(done === 1, `the split was applied ${done} times: ${both.map(({ _tag }) => _tag)}`)
      const [restarted] = s.followers("a")
      s.kill(restarted)
      s.start(restarted)
      s.untilKnown("three regions of one version", (regions) => {
        const versions = regions.map(({ region }) => epochOf(region!).version)
        return versions.length === 3 && versions.every((version) => version === epochOf(region).version + 2)
      })
      bothHalves(s)
    }
  },
  split_init_raft_state_recovery: {
    what: "a power loss of all stores during a split never leaves the log of a new region without the region",
    plot: (s, { store, region }) => {
      s.put("a", "0")
      s.ask(store, region, { type: "split", splitKeys: [bytesOf("m")] })
      s.forMs(s.rng.double() * 25)
      s.restartAll()
      s.mustGet("a", "0")
      s.split("m")
      s.put("a", "1")
      s.restartAll()
      s.mustGet("a", "1")
      bothHalves(s)
    }
  },
  split_crash_at_write: {
    what: "a store that loses power during one of the writes of a split has both regions afterwards",
    plot: (s) => {
      s.put("a", "1")
      const store = s.rng.pick(s.stores)
      s.crashAtWrite(store)
      s.split("m")
      s.forMs(20)
      store.disk.disarm()
      s.start(store)
      bothHalves(s)
      s.mustGet("a", "1")
    }
  },
  split_crash_and_snapshot_of_parent: {
    what: "a store keeps the new region after a power loss, although the parent's log is compacted past the split meanwhile",
    options: { store: { logGcCountLimit: 20, logGcThreshold: 15 } },
    plot: (s, { followers: [store] }) => {
      s.put("a", "0")
      s.split("m")
      s.put("a", "1")
      s.holds(store, "a", "1")
      const { lastIndex } = s.status(store, s.region("z").id)!
      s.kill(store)
      // Change the leader. A new leader does not know the killed store's log position, so it cannot send that store the
      // commit index of the split.
      s.transferLeader("z", s.followers("z").find((one) => one !== store)!)
      for (let i = 0; i < 40; i++) s.put(`z${i}`, "v")
      s.until("the parent's log is compacted", () => s.leader("z").status.truncatedIndex > lastIndex)
      s.start(store)
      s.holds(store, "z39", "v")
      bothHalves(s)
    }
  },
  region_size_after_split: {
    what: "the sizes of both regions after a split add up to the size before it, and neither is zero, whichever replica leads",
    options: { store: { regionMaxBytes: 1_000_000, regionSplitBytes: 500_000 } },
    plot: (s) => {
      fill(s)
      const total = (regions: ReadonlyArray<{ readonly approximateBytes: number }>): number =>
        regions.reduce((sum, { approximateBytes }) => sum + approximateBytes, 0)
      s.untilKnown("the size of the whole", (regions) => total(regions) >= 0.9 * writtenBytes)
      s.split("k120")
      s.untilKnown(
        "sizes of both halves",
        (regions) =>
          regions.length === 2 &&
          regions.every(({ approximateBytes }) => approximateBytes > 0) &&
          total(regions) >= 0.9 * writtenBytes &&
          total(regions) <= 1.2 * writtenBytes
      )
      // Each replica measures its own size, which is reported when it leads.
      for (const store of s.rng.shuffle(s.stores)) {
        for (const key of ["k100", "k139"]) {
          s.transferLeader(key, store)
          const { approximateBytes } = s.status(store, s.region(key).id)!
          s.assert(
            approximateBytes > 0.3 * writtenBytes && approximateBytes < 0.8 * writtenBytes,
            `${store.host.name} reports ${approximateBytes} bytes for half of ${writtenBytes}`
          )
        }
      }
    }
  },
  report_approximate_size_after_split_check: {
    what: "a region over its size limit is split, and the scheduler receives the sizes that the check measured",
    options: sizes,
    plot: (s) => {
      fill(s)
      s.untilKnown(
        "pieces within the limit",
        (regions) =>
          regions.length >= 2 &&
          regions.every(({ approximateBytes }) => approximateBytes > 0 && approximateBytes <= 3_000)
      )
      const total = s.known().reduce((sum, { approximateBytes }) => sum + approximateBytes, 0)
      s.assert(
        total > 0.8 * writtenBytes && total < 1.3 * writtenBytes,
        `${total} bytes are reported instead of ${writtenBytes}`
      )
    }
  },
  split_after_refused_ids: {
    what: "a region that got no ids for its split asks for them again",
    options: sizes,
    plot: (s) => {
      s.hand(({ label }) => (label.includes("AskBatchSplit") ? "lose" : "pass"))
      fill(s)
      s.until("a split is refused", () => s.countOf("SplitRefused") > 0)
      s.hand(undefined)
      s.untilKnown("two regions", (regions) => regions.length >= 2)
    }
  },
  split_store_channel_full: {
    what: "a split is refused or applied as a whole while mailboxes overflow",
    options: { keys: 12, thinkMs: 0.5, store: { mailboxMax: 24, proposalsMaxPerRegion: 4 } },
    plot: (s) => {
      for (const { disk } of s.stores) disk.stallLogMs = s.rng.between(15, 40)
      const load = s.load(40)
      for (const key of s.rng.shuffle(["k003", "k006", "k009"])) {
        s.forMs(30)
        s.split(key)
      }
      load.stop()
      s.assert(s.sumOf("mailboxRefusals") > 0, "no mailbox was ever full")
      s.assert(s.cluster.knownRegions().length === 4, `there are ${s.cluster.knownRegions().length} regions, not 4`)
    }
  },

  "found/child-with-a-learner-without-data": {
    what: "the scheduler knows that a learner without data is pending in both regions of a split",
    options: { stores: 4 },
    plot: (s, { spares: [spare] }) => {
      s.put("a", "1")
      s.wires.gate((_head, _from, to) => (to === spare ? "hold" : undefined))
      const { store: leading, region } = s.leader("a")
      s.admin(leading, region, change(addLearner({ ...emptyPeer, id: s.newId(), storeId: spare.storeId })))
      s.until("the learner's peer is created", () => s.status(spare, region.id) !== undefined)
      // Hold the child's vote requests, so that it has no leader until the scheduler's regions have been checked.
      const votes = s.wires.hold((message, from, to) => message.regionId !== region.id && isVote(message, from, to))
      s.ask(leading, s.region("a"), { type: "split", splitKeys: [bytesOf("m")] })
      s.untilKnown("the child", (regions) => regions.some(({ region: one }) => one?.id !== region.id))
      for (const { region: one, pendingPeers } of s.known()) {
        const learner = peerOn(one!, spare)!
        s.assert(
          pendingPeers.some(({ id }) => id === learner.id),
          `peer ${learner.id} has no data, but the scheduler does not know that it is pending`
        )
      }
      votes.release()
      s.wires.end()
    }
  }
}
