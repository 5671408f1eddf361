/** Elections while conf changes are proposed or committed, and not yet applied by every peer. */
import { eraftpb, metapb } from "@reefkv/wire"
import { electionMs, keepLog, type Scenarios } from "../calm.ts"
import { addVoter, change, peerOn, remove, type Steps } from "../steps.ts"

const { Voter } = metapb.PeerRole
const { MsgAppendResponse } = eraftpb.MessageType

/**
 * Returns the leader and the followers of a region with three voters, and the two spare stores that will get its fourth
 * and fifth voter.
 */
const grown = (s: Steps) => {
  const led = s.leader("k")
  const old = s.followers("k")
  const joined = s.spares("k")
  return { led, old, joined, last: (value: string) => () => joined.every((store) => s.local(store, "k") === value) }
}

export const pendingChanges: Scenarios = {
  /**
   * Two leaders each propose a conf change:
   *
   * 1. Leader A of voters A, B and C proposes to add D. The entry is in the logs of A and B when A loses its
   *    leadership.
   * 2. B is elected. It has the entry, and is immediately asked to remove A.
   * 3. If both changes were applied, B and D would be a quorum of B, C and D, while A and C would be a quorum of A, B
   *    and C.
   */
  "safeguard/two-leaders-change-members": {
    what: "two leaders that each propose a conf change never produce two quorums without a common voter",
    options: { stores: 4, store: { requestTimeoutMs: 30_000, maxEntriesBytesPerMessage: 1 } },
    plot: (s) => {
      s.put("k", "1")
      const { store: first, status, region } = s.leader("k")
      const [second, third] = s.followers("k")
      const fourth = s.spares("k")[0]
      const added = metapb.Peer.create({ id: s.newId(), storeId: fourth.storeId, role: Voter })
      const index = status.lastIndex + 1
      // The second peer receives the first change, but its acknowledgement is lost.
      s.cut(first, third)
      s.cut(second, first)
      s.ask(first, region, change(addVoter(added)))
      s.until("the change is in another log", () => s.status(second, region.id)?.lastIndex === index)
      s.isolate(first)
      // The third peer acknowledges the first change. Its acknowledgements of later entries are delayed.
      const silent = s.wires.hold(
        ({ message }, from) => from === third && message?.msgType === MsgAppendResponse && message.index > index
      )
      s.until("the second peer leads", () => s.cluster.leaderOf(region.id)?.store === second, 5_000)
      s.until("the third peer has its first entry", () => (s.status(third, region.id)?.lastIndex ?? 0) > index)
      const other = s.ask(second, region, change(remove(peerOn(region, first)!)))
      s.forMs(20)
      s.assert(other.result?._tag !== "AdminDone", "the second change was applied before it could be committed")
      // The third peer does not learn of any commit.
      const news = s.wires.lose(
        (message, _from, to) => to === third && (message.message?.commit ?? 0) > status.lastIndex
      )
      silent.release()
      const joined = (): boolean => peerOn(s.status(second, region.id)!.region, fourth) !== undefined
      s.until("the fourth peer is a member", joined, 5_000)
      s.until("it has its data", () => s.local(fourth, "k") === "1", 5_000)
      s.heal()
      s.partition([second, fourth], [first, third])
      news.end()
      s.askWrite(second, s.status(second, region.id)!.region, "k", "by the new ones")
      s.forMs(8 * electionMs)
      s.heal()
      s.put("k", "2")
    }
  },
  /**
   * Two of three old voters lose power after they have applied two conf changes that add voters. After the restart
   * their applied state can be from before these changes, so they must recover the commit index from their logs.
   * Otherwise the two would believe that they are a quorum of three voters, although the region has five.
   */
  "safeguard/two-memberships-behind": {
    what: "two of three old voters that lost power do not elect a leader after the region has grown to five",
    options: { stores: 5, store: { ...keepLog, requestTimeoutMs: 30_000 } },
    plot: (s) => {
      s.put("k", "1")
      const { led, old, joined, last } = grown(s)
      const { id } = led.region
      for (const store of joined) s.addPeer("k", store)
      const leading = s.leader("k").store
      s.assert(leading === led.store, "the leader has changed")
      const known = (): boolean => old.every((store) => s.status(store, id)?.region.peers.length === 5)
      s.until("the old voters have applied both changes", known)
      if (s.rng.chance(0.5)) s.put("k", "1")
      s.partition([leading, ...joined], old)
      s.askWrite(leading, s.status(leading, id)!.region, "k", "2")
      s.until("the new voters have the write", last("2"), 5_000)
      for (const store of old) s.kill(store)
      for (const store of old) s.start(store)
      s.forMs(10 * electionMs)
      s.heal()
      s.put("k", "3")
    }
  },
  /**
   * Two of three old voters apply entries slowly. They know that the conf changes which add two voters are committed,
   * but have not applied the changes yet. They must not start an election until they have.
   */
  "safeguard/change-committed-and-not-applied": {
    what: "two of three old voters that have not yet applied two conf changes do not elect a leader",
    options: { stores: 5, store: { ...keepLog, requestTimeoutMs: 30_000, maxCommittedBytesPerReady: 1 } },
    plot: (s) => {
      s.put("k", "1")
      const { led, old, joined, last } = grown(s)
      const { id } = led.region
      for (const { disk } of old) disk.stallDataMs = s.rng.between(20, 30)
      for (let i = 0; i < 60; i++) {
        s.askWrite(led.store, led.region, "k", `${i}`)
        s.forMs(0.5)
      }
      for (const store of joined) s.addPeer("k", store)
      const leading = s.leader("k").store
      const { commitIndex } = s.status(leading, id)!
      const known = (): boolean => old.every((store) => (s.status(store, id)?.commitIndex ?? 0) >= commitIndex)
      s.until("the old voters know that the changes are committed", known)
      s.partition([leading, ...joined], old)
      s.askWrite(leading, s.status(leading, id)!.region, "k", "last")
      s.until("the new voters have the write", last("last"), 5_000)
      s.forMs(20 * electionMs)
      for (const { disk } of old) disk.stallDataMs = 0
      s.heal()
      s.put("k", "3")
    }
  }
}
