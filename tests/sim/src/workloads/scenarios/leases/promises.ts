/** A voter keeps the promises on which its leader's lease relies. A is the leader, and B to E are its followers. */
import type { MessageTest, SimStore } from "@reefkv/sim"
import { eraftpb, type raft_serverpb } from "@reefkv/wire"
import type { Scenarios } from "../calm.ts"
import type { Scene } from "../stage.ts"
import { peerOn, type Steps } from "../steps.ts"
import { asSoonAs, assertNoStaleRead, hasLease, isOfType, production } from "./staleRead.ts"

const { MsgHeartbeat, MsgRequestPreVote, MsgTimeoutNow } = eraftpb.MessageType
const isPreVote = isOfType(MsgRequestPreVote)

/**
 * Lets a transfer from A to B fail, and waits until A uses its lease again. Returns a function that delivers the lost
 * TimeoutNow after the heartbeat that preceded it, as an abandoned connection would.
 */
const failTransfer = (s: Steps, { store: a, region, followers: [b] }: Scene): (() => void) => {
  s.put("k", "old")
  s.untilReplicated(region.id)
  const heartbeats: Array<raft_serverpb.RaftMessage> = []
  const stuck: Array<raft_serverpb.RaftMessage> = []
  s.wires.lose((message, from, to) => {
    if (to === b && isOfType(MsgHeartbeat)(message, from, to)) heartbeats.push(message)
    if (!isOfType(MsgTimeoutNow)(message, from, to)) return false
    if (stuck.length === 0) stuck.push(...heartbeats.slice(-1), message)
    return true
  })
  s.until("A sends B a heartbeat", () => heartbeats.length > 0)
  s.admin(a, region, { type: "transferLeader", peer: peerOn(region, b)! })
  s.until("A sends TimeoutNow", () => stuck.length > 0)
  s.until("A gives up and uses its lease again", () => hasLease(a))
  return () => {
    s.assert(hasLease(a), "A has lost its lease")
    for (const message of stuck) {
      s.resend(message)
      s.forMs(1)
    }
  }
}

export const promises: Scenarios = {
  "lease/vote-in-own-term": {
    what: "a voter keeps its promise although a late refusal has raised its term to that of a vote request",
    options: { ...production, stores: 5, scheduler: { maxReplicas: 5 } },
    plot: (s, { store: a, region, followers: [b, c, d, e] }) => {
      s.put("k", "old")
      s.untilReplicated(region.id)
      const termOf = (store: SimStore): number => s.status(store, region.id)!.term
      const term = termOf(a)
      const slow = (from: SimStore, to: SimStore, when = () => true) =>
        s.wires.hold((message, x, y) => message.regionId !== 0 && x === from && y === to && when())
      let mayCampaign = false
      const cToB = s.wires.hold((message, x, y) => x === c && y === b && isPreVote(message, x, y))
      // Only D's pre-votes arrive, so that the seed does not choose the candidate.
      s.wires.lose((message, x, y) => isPreVote(message, x, y) && !(x === d && mayCampaign))
      const dToC = slow(d, c, () => termOf(d) > term)
      const bToC = slow(b, c)
      s.partition([b, d], [a, e!])
      a.host.pause()
      s.until("C asks for pre-votes", () => cToB.count > 0)
      s.forMs(300)
      mayCampaign = true
      asSoonAs(s, "B votes for D", () => termOf(b) > term)
      cToB.release()
      a.host.resume()
      asSoonAs(s, "C follows A, which has a lease", () => hasLease(a) && s.status(c, region.id)?.role === "follower")
      bToC.release()
      asSoonAs(s, "B's refusal raises C's term", () => termOf(c) > term)
      dToC.release()
      assertNoStaleRead(s, a, d, region)
    }
  },

  "lease/late-timeout-now": {
    what: "a peer that has asked for pre-votes since a failed transfer still ignores the late TimeoutNow",
    options: production,
    plot: (s, scene) => {
      const { store: a, region, followers } = scene
      const [b] = followers
      const deliver = failTransfer(s, scene)
      s.partition([a], [b])
      s.until("B asks for pre-votes", () => s.status(b, region.id)?.role === "preCandidate")
      deliver()
      assertNoStaleRead(s, a, b, region)
    }
  },

  "lease/late-timeout-now-after-restart": {
    what: "a peer that has restarted since a failed transfer is not elected by the late TimeoutNow during a lease",
    options: production,
    plot: (s, scene) => {
      const { store: a, region, followers } = scene
      const [b] = followers
      const deliver = failTransfer(s, scene)
      s.partition([a], [b])
      s.restart(b)
      deliver()
      assertNoStaleRead(s, a, b, region)
    }
  },

  "lease/split-keeps-promise": {
    what: "the peer that a split creates keeps the promise of the uninitialised peer that it replaces",
    options: production,
    plot: (s, { store: a, region: parent, followers: [b, c] }) => {
      s.put("k", "old")
      s.removePeer("k", c)
      s.until("C has no peer", () => s.status(c, parent.id) === undefined)
      let isParentHeld = true
      const snapshots = s.wires.gate((head) => (head.regionId !== parent.id || isParentHeld ? "hold" : undefined))
      s.addPeer("k", c)
      s.until("the parent's snapshot is under way", () => snapshots.asked > 0)
      const { region } = s.splitInto("m")[0]!
      s.until(
        "C has an empty peer that follows A",
        () => s.status(c, region.id)?.leaderPeerId === peerOn(region, a)!.id
      )
      s.until("A has a lease for the new region", () => hasLease(a))
      const isBetweenAAnd =
        (other: SimStore): MessageTest =>
        (message, x, y) =>
          message.regionId === region.id && [x, y].includes(a) && [x, y].includes(other)
      const preVotes = s.wires.hold((message, x, y) => message.regionId === region.id && x === b && y === c)
      s.wires.lose(isBetweenAAnd(b))
      s.until("B asks for pre-votes", () => preVotes.count > 0)
      const hasSplit = (): boolean => s.status(c, region.id)!.region.peers.length > 0
      s.wires.lose((message, x, y) => isBetweenAAnd(c)(message, x, y) && hasSplit())
      isParentHeld = false
      asSoonAs(s, "C applies the split", hasSplit)
      s.assert(hasLease(a), "A has lost its lease")
      preVotes.release()
      assertNoStaleRead(s, a, b, region)
    }
  }
}
