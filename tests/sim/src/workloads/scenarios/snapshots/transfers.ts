/** Snapshots that are lost, cross each other, or are sent while the log is compacted. */

import type { Frame } from "@reefkv/sim"
import { metapb } from "@reefkv/wire"
import { keepLog, type Scenarios } from "../calm.ts"
import type { Steps } from "../steps.ts"

const { Learner } = metapb.PeerRole

/** Fails if a store has sent two snapshots to one peer at the same time. */
const oneAtATime = (s: Steps): void => {
  const sending = new Set<string>()
  for (const { event, store } of s.events) {
    if (event.type !== "SnapshotGenerated" && event.type !== "SnapshotSent") continue
    const key = `${store.host.name} ${store.host.generation} ${event.regionId} ${event.toPeerId}`
    if (event.type === "SnapshotSent") sending.delete(key)
    else {
      s.assert(!sending.has(key), `two snapshots to peer ${event.toPeerId} of region ${event.regionId} at once`)
      sending.add(key)
    }
  }
}

export const transfers: Scenarios = {
  "snapshot-lost": {
    what: "a snapshot arrives in the end although parts of it, or their answers, are lost several times",
    options: { stores: 4, store: { ...keepLog, snapshotTimeoutMs: 1_000 } },
    plot: (s) => {
      s.fill("w", 20, 50)
      const what = s.rng.pick(["open", "chunk", "end"])
      const label = `snapshot.${what}${s.rng.chance(0.5) ? " answer" : ""}`
      const times = s.rng.between(1, 3)
      let left = times
      s.hand((frame: Frame) => (frame.label === label && left-- > 0 ? "lose" : "pass"))
      const to = s.spares("k000")[0]
      const began = s.world.nowMs
      s.addCaughtUp("k000", to)
      // If only the last answer is lost, the peer's own messages show that it has the snapshot.
      s.assert(left < times, `no ${label} was lost`)
      s.assert(s.world.nowMs - began < 10_000, "the snapshot took more than ten seconds")
      s.untilReplicated(s.region("k000").id)
      for (const key of ["w00", "w19"]) s.holds(to, key, "x".repeat(50))
      oneAtATime(s)
    }
  },
  "snapshots-crosswise": {
    what: "two stores that send each other a snapshot do not block each other, with one stream allowed each way",
    options: {
      stores: 4,
      store: { ...keepLog, snapshotSendsMax: 1, snapshotReceivesMax: 1, snapshotTimeoutMs: 1_000 }
    },
    plot: (s) => {
      s.splitInto("k003")
      const left = s.leader("k000")
      const right = s.spares("k005")[0]
      // Arrange that each of the two stores leads one region and has no peer of the other region.
      s.addCaughtUp("k005", right)
      s.removePeer("k005", left.store)
      s.transferLeader("k005", right)
      s.transferLeader("k000", left.store)
      s.fill("a", 10, 50)
      s.fill("w", 10, 50)
      let stalled = s.rng.between(0, 2)
      s.hand(({ label }) => (label.startsWith("snapshot.chunk") && stalled-- > 0 ? "hold" : "pass"))
      s.addPeer("k000", right, Learner)
      s.addPeer("k005", left.store, Learner)
      for (const [store, key] of [
        [right, "a09"],
        [left.store, "w09"]
      ] as const) {
        s.holds(store, key, "x".repeat(50), 15_000)
      }
      oneAtATime(s)
    }
  },
  "snapshot-after-compaction": {
    what: "a new peer can lead after its snapshot, although the log is compacted all the time",
    options: { stores: 4, store: { scanSliceEntries: 2, snapshotChunkBytes: 64 } },
    plot: (s) => {
      s.fill("w", 30, 40)
      const regionId = s.region("w00").id
      const lagging = s.followers("w00")[0]
      if (s.rng.chance(0.5)) lagging.host.pause()
      let cutting = true
      s.world.repeat(
        () => (cutting ? 3 : undefined),
        () => {
          const led = s.cluster.leaderOf(regionId)
          if (led === undefined) return
          s.ask(led.store, led.status.region, { type: "compactLog", index: led.status.appliedIndex - 1 })
        }
      )
      const spare = s.spares("w00")[0]
      const peer = s.addPeer("w00", spare, Learner)
      s.until("it has the data", () => (s.status(spare, regionId)?.appliedIndex ?? 0) > 0)
      lagging.host.resume()
      s.forMs(s.rng.between(0, 50))
      cutting = false
      s.holds(spare, "w29", "x".repeat(40))
      s.mustAdmin(
        "it is a voter",
        "w00",
        () => ({ type: "changePeers", changes: [{ changeType: 0, peer: { ...peer, role: 0 } }] }),
        ({ peers }) => peers.some(({ id, role }) => id === peer.id && role === 0)
      )
      // Check that the new peer can lead. Its log begins with the snapshot, and must match the other peers' logs.
      s.transferLeader("w00", spare)
      s.put("k001", "led by the new one")
      s.untilReplicated(regionId)
      const cuts = s.countOf("LogCompacted", (event, at) => event.type === "LogCompacted" && at !== spare)
      s.assert(cuts > 2, `the log was compacted only ${cuts} times`)
    }
  },
  "replica-reads-after-return": {
    what: "replica reads are never stale while a follower is removed and returns by a snapshot",
    options: { stores: 4 },
    plot: (s) => {
      const load = s.load(4, { thinkMs: 5 })
      const store = s.followers("k000")[0]
      for (let round = 0; round < 3; round++) {
        s.removePeer("k000", store)
        s.forMs(s.rng.between(0, 100))
        if (s.rng.chance(0.3)) s.powerCycle(store, 20)
        s.until("it runs", () => store.running?.handle.phase === "running")
        s.addCaughtUp("k000", store)
        s.forMs(s.rng.between(50, 200))
      }
      load.stop()
      s.assert(s.leader(s.region("k000").id).region.peers.length === 3, "a member is missing")
    }
  }
}
