/**
 * Scenarios of peers that are removed in special situations: within a batch of entries, without data, unknown to the
 * scheduler, or before their split is applied.
 */

import type { SimStore } from "@reefkv/sim"
import { equalBytes, metapb } from "@reefkv/wire"
import { keepLog, noDeadline, type Scenarios } from "../calm.ts"
import { change, heartbeatOf, peerOn, remove, type Steps, show } from "../steps.ts"

const { Learner, Voter } = metapb.PeerRole

const untilGone = (s: Steps, store: SimStore, regionId: number, boundMs?: number): void =>
  s.until(
    `${store.host.name} runs without a peer of region ${regionId}`,
    () => store.running?.handle.phase === "running" && s.status(store, regionId) === undefined,
    boundMs
  )
/** Fails the run if the store gets a peer of the region within this time. */
const staysAway = (s: Steps, store: SimStore, regionId: number, ms: number): void => {
  const untilMs = s.world.nowMs + ms
  while (s.world.nowMs < untilMs) {
    s.forMs(10)
    const here = s.status(store, regionId)
    s.assert(here === undefined, `${store.host.name} has peer ${here?.peerId} of region ${regionId} again`)
  }
}
export const removedPeers: Scenarios = {
  "removed-in-a-batch": {
    what: "a replica that applies its own removal together with other writes is destroyed, also after a crash",
    options: { stores: 4, store: noDeadline, disk: { syncMaxMs: 2, writeMaxMs: 2 } },
    plot: (s, { store, region, followers: [gone] }) => {
      s.put("k000", "before")
      s.holds(gone, "k000", "before")
      // Drop tombstone messages for a while, so that the peer learns of its removal from its log. Let them through
      // later, because the peer needs one if the commit index never reaches it.
      const untilMs = s.world.nowMs + 1_500
      const losing = s.wires.lose((message, _, to) => to === gone && message.isTombstone && s.world.nowMs < untilMs)
      gone.disk.stallLogMs = s.rng.between(20, 60)
      const first = s.askWrite(store, region, "w0", "v")
      const removal = s.ask(store, region, change(remove(peerOn(region, gone)!)))
      const later = ["w1", "w2", "w3"].map((key) => s.askWrite(store, region, key, "v"))
      for (const one of [first, ...later])
        s.assert(s.answerOf(one)._tag === "Written", `${one.what}: ${show(one.result)}`)
      s.assert(s.answerOf(removal)._tag === "AdminDone", `the removal ended as ${show(removal.result)}`)
      if (s.rng.chance(0.5)) {
        s.crashAtWrite(gone, ["append", "sync", "write"], () => s.powerCycle(gone, 50))
      }
      gone.disk.stallLogMs = 0
      s.until("it runs", () => gone.running?.handle.phase === "running")
      untilGone(s, gone, region.id)
      s.until("its data is deleted", () => s.entries(gone) === 0)
      losing.end()
      s.powerCycle(gone, 20)
      s.until("it runs again", () => gone.running?.handle.phase === "running")
      staysAway(s, gone, region.id, 300)
      s.assert(gone.running!.raftLog.group(region.id) === undefined, "its log was not destroyed")
    }
  },
  "empty-peer-owns-nothing": {
    what: "the removal of a peer without data deletes nothing of the store's other regions",
    options: { stores: 4 },
    plot: (s) => {
      s.put("k004", "stays")
      s.splitInto("k003")
      const other = s.spares("k004")[0]
      s.addCaughtUp("k004", other)
      s.holds(other, "k004", "stays")
      const entries = s.entries(other)
      const { id } = s.region("k000")
      const gate = s.wires.gate((_, __, to) => (to === other ? s.rng.pick(["hold", "break"] as const) : undefined))
      const peer = s.addPeer("k000", other, Learner)
      s.until("the peer without data exists", () => s.status(other, id)?.peerId === peer.id)
      s.forMs(s.rng.between(0, 100))
      s.removePeer("k000", other)
      untilGone(s, other, id)
      if (s.rng.chance(0.5)) {
        s.powerCycle(other, 20)
        s.until("it runs", () => other.running?.handle.phase === "running")
      }
      s.forMs(100)
      gate.end()
      s.assert(s.entries(other) >= entries, `of ${entries} entries of another region ${s.entries(other)} are left`)
      s.holds(other, "k004", "stays")
    }
  },
  "scheduler-behind": {
    what: "a new peer that lost its leader is not destroyed when the scheduler does not know of it yet",
    options: { stores: 4, store: { stalePeerCheckMs: 500 } },
    plot: (s) => {
      const { network, scheduler } = s.cluster
      s.hand((frame) => (heartbeatOf(frame) === undefined ? "pass" : "lose"))
      const lonely = s.spares("k000")[0]
      const empty = s.rng.chance(0.7)
      const gate = s.wires.gate((_, __, to) => (to === lonely && empty ? "break" : undefined))
      const peer = empty ? s.addPeer("k000", lonely, s.rng.pick([Learner, Voter])) : s.addCaughtUp("k000", lonely)
      const { id } = s.region("k000")
      s.until("the new peer exists", () => s.status(lonely, id)?.peerId === peer.id)
      s.isolate(lonely)
      let asked = 0
      s.hand((frame) => {
        if (frame.from === lonely.host && frame.label === "GetRegionByID") asked++
        return heartbeatOf(frame) === undefined ? "pass" : "lose"
      })
      s.until("it has asked several times", () => asked >= 3)
      s.forMs(50)
      s.assert(s.status(lonely, id)?.peerId === peer.id, `peer ${peer.id} was destroyed although it is a member`)
      s.assert(scheduler.host.isUp && !network.isCut(lonely.host, scheduler.host), "it could not ask")
      s.hand(undefined)
      gate.end()
      s.heal()
      s.until("it has the data", () => (s.status(lonely, id)?.appliedIndex ?? 0) > 0)
      s.assert(s.status(lonely, id)!.peerId === peer.id, "the store has another peer")
    }
  },
  "child-removed-before-its-split": {
    what: "a split does not create the new region's peer that has already been removed",
    options: { stores: 4, store: keepLog },
    plot: (s, { followers: [slow] }) => {
      const parentId = s.region("k000").id
      const losing = s.wires.lose((message, _, to) => to === slow && message.regionId === parentId)
      s.splitInto("k003")
      const child = s.region("k000")
      s.addCaughtUp("k000", s.spares("k000")[0])
      s.removePeer("k000", slow)
      const now = s.region("k000")
      s.assert(peerOn(now, slow) === undefined, "it is still a member")
      losing.end()
      s.until("the split is applied there", () => s.countOf("SplitApplied", (_, at) => at === slow) > 0)
      untilGone(s, slow, child.id, 10_000)
      const parent = s.leads(parentId)!.region
      s.until("the parent's half stays", () => {
        const here = s.status(slow, parentId)?.region
        return here !== undefined && equalBytes(here.startKey, parent.startKey)
      })
    }
  }
}
