/** Snapshots that break, and the entries and proposals that wait for them. */

import type { SimStore } from "@reefkv/sim"
import { type Holding, isAppend } from "@reefkv/sim"
import { eraftpb, metapb } from "@reefkv/wire"
import type { Scenarios } from "../calm.ts"

const { MsgAppend, MsgAppendResponse } = eraftpb.MessageType

const { Learner } = metapb.PeerRole

export const snapshotLogs: Scenarios = {
  "found/entries-that-wait-for-a-snapshot": {
    what: "the store's loop is idle while committed entries wait for a snapshot to be applied",
    options: { store: { snapshotTimeoutMs: 10_000 } },
    plot: (s, { store: leading, region, followers: [store] }) => {
      s.put("k", "1")
      const lost = s.wires.lose((message, from, to) => to === store && isAppend(message, from, to))
      const checkAt = s.leader("k").status.lastIndex + 1
      s.admin(leading, region, { type: "consistencyCheck" })
      for (let i = 0; i < 6; i++) s.put("k", `${i}`)
      // One append contains all these entries. It arrives late, when the leader is already sending a snapshot.
      const append: Holding = s.wires.hold(
        ({ message }, _from, to) => to === store && (message?.entries.length ?? 0) > 0 && append.count === 0
      )
      const others = s.wires.lose(({ message }, _from, to) => to === store && (message?.entries.length ?? 0) > 0)
      const heldBack = s.wires.gate((_head, _from, to) => (to === store ? "hold" : undefined))
      lost.end()
      s.until("an append is under way", () => append.count > 0)
      s.put("k", "last")
      s.admin(leading, region, { type: "compactLog", index: s.leader("k").status.appliedIndex - 1 })
      s.until("a snapshot is ready to be sent", () => heldBack.asked > 0)
      others.end()

      // Release the append after the snapshot's first message. The loop pass that handles the append is slow, so the
      // snapshot is complete by the next pass.
      const { incoming, peers } = store.running!.handle
      const peer = peers.get(region.id)!
      s.cluster.network.slowDown(leading.host, store.host, 20)
      heldBack.end()
      s.until("the follower receives the snapshot", () => incoming.stateOf(region.id) === "receiving")
      store.disk.stallLogMs = 400
      append.release()
      s.until("the pass with the check is under way", () => peer.raft.commit > checkAt)
      store.disk.stallDataMs = 100
      s.until(
        "entries wait for a snapshot",
        () => incoming.stateOf(region.id) === "applying" && peer.applyBacklog.length > 0
      )
      const { counters } = store.running!.handle
      const { passes, raftMessagesReceived } = counters
      // Count the loop's passes until the snapshot is applied. A shorter period would not do, because at first the loop
      // is blocked by its own slow write.
      s.until("the snapshot is applied", () => incoming.stateOf(region.id) !== "applying")
      const iterations = counters.passes - passes
      const ownIterations = iterations - (counters.raftMessagesReceived - raftMessagesReceived)
      s.assert(iterations > 0, "the loop did not run while the snapshot was applied")
      s.assert(ownIterations < 50, `the loop ran ${ownIterations} times without a message while it waited`)
      store.disk.disarm()
      s.holds(store, "k", "last")
    }
  },

  "safeguard/snapshot-breaks-once": {
    what: "a snapshot is sent again at once when its stream breaks",
    options: { stores: 4, store: { snapshotTimeoutMs: 60_000 } },
    plot: (s, { spares: [spare] }) => {
      s.put("k", "1")
      const broken = s.wires.gate((_head, _from, to) => (to === spare && broken.asked < 2 ? "break" : undefined))
      s.addPeer("k", spare, Learner)
      s.until("two streams were broken", () => broken.asked >= 2, 5_000)
      s.holds(spare, "k", "1", 5_000)
    }
  },

  "safeguard/log-kept-after-a-snapshot-under-way": {
    what: "a leader keeps the entries that the receiver of a snapshot needs next",
    options: { stores: 4, store: { logGcIntervalMs: 20, logGcThreshold: 5, logGcCountLimit: 40 } },
    plot: (s, { spares: [spare] }) => {
      s.put("k", "1")
      const late = s.wires.gate((_head, _from, to) => (to === spare ? "hold" : undefined))
      s.addPeer("k", spare, Learner)
      s.until("the snapshot is under way", () => late.asked > 0)
      // Write fewer entries than twice the limit, because a longer log is compacted in any case.
      for (let i = 0; i < 60; i++) s.put("k", `${i}`)
      s.forMs(100)
      // Make the receiver take longer to apply the snapshot than the leader's log GC interval.
      spare.disk.stallDataMs = s.rng.between(10, 60)
      late.end()
      const { region, status } = s.leader("k")
      s.until("it has caught up", () => (s.status(spare, region.id)?.appliedIndex ?? 0) >= status.appliedIndex, 5_000)
      spare.disk.stallDataMs = 0
      s.assert(s.countOf("SnapshotApplied", (_, at) => at === spare) === 1, "a second snapshot was needed")
      s.assert(s.countOf("SnapshotSent", (event) => "ok" in event && !event.ok) === 0, "a snapshot was abandoned")
    }
  },

  /**
   * A leader proposes a write and loses its leadership. The write is committed, but the old leader does not learn that from its
   * log: it receives a snapshot that contains the write.
   */
  "safeguard/snapshot-over-an-open-proposal": {
    what: "a write that arrives in a snapshot is never answered with StaleCommand, which means that it was not applied",
    // Disable reordering. Append responses are dropped here, so an append that was rejected for arriving out of order
    // would never be sent again.
    options: {
      store: { requestTimeoutMs: 30_000, logGcIntervalMs: 10, logGcThreshold: 5 },
      network: { reorder: false }
    },
    plot: (s) => {
      s.put("k", "1")
      const { store, status, region } = s.leader("k")
      const others = s.followers("k")
      for (const other of others) s.holds(other, "k", "1")
      const silent = s.wires.lose(({ message }, _from, to) => to === store && message?.msgType === MsgAppendResponse)
      const asked = s.askWrite(store, region, "k", "proposed")
      const inLog = (one: SimStore): boolean => (s.status(one, region.id)?.lastIndex ?? 0) > status.lastIndex
      s.until("it is in all logs", () => others.every(inLog))
      // The old leader reaches no other peer. It receives heartbeats of the new leader, but no entries.
      const entries = s.wires.lose(({ message }, _from, to) => to === store && message?.msgType === MsgAppend)
      for (const other of others) s.cut(store, other)
      s.until("another leads", () => (s.cluster.leaderOf(region.id)?.status.term ?? 0) > status.term, 3_000)
      s.heal()
      for (let i = 0; i < 3; i++) s.put("other", `${i}`)
      const led = s.leader("k")
      s.admin(led.store, region, { type: "compactLog", index: led.status.appliedIndex - 1 })
      s.forMs(30)
      entries.end()
      silent.end()
      s.until("a snapshot is applied", () => s.countOf("SnapshotApplied", (_, at) => at === store) > 0)
      s.put("k", "last")
      s.until("it is answered", () => asked.result !== undefined)
      s.assert(asked.result?._tag !== "StaleCommand", "a write that was applied was answered with StaleCommand")
    }
  }
}
