/** Snapshots whose chunks are staged on the receiver while other snapshots arrive, or are dropped. */

import type { SimStore } from "@reefkv/sim"
import { typeOf } from "@reefkv/sim"
import { encode, epochOf, eraftpb, metapb, raft_serverpb } from "@reefkv/wire"
import type { Scenarios } from "../calm.ts"
import { bytesOf, peerOn } from "../steps.ts"

const { Learner } = metapb.PeerRole
const { MsgAppendResponse } = eraftpb.MessageType
const keyOf = (i: number): string => `k${String(i).padStart(2, "0")}`
/** Number of keys of incoming snapshots on the store's disk. Each complete snapshot has one manifest. */
const stagedOn = (store: SimStore): { readonly keys: number; readonly manifests: number } => {
  const found = { keys: 0, manifests: 0 }
  const range = { start: bytesOf("snapshot/"), end: bytesOf("snapshot0"), limit: 1_000, keyOnly: true }
  store.running?.engine.latest.scan("raft", range, (key) => {
    found.keys++
    if (new TextDecoder().decode(key).endsWith("manifest")) found.manifests++
  })
  return found
}
export const staging: Scenarios = {
  "found/chunks-of-two-snapshots-mixed": {
    what: "the data of an aborted snapshot is never mixed with the data of the next peer's snapshot",
    options: { stores: 4, store: { snapshotChunkBytes: 64 } },
    plot: (s) => {
      for (let i = 0; i < 12; i++) s.put(keyOf(i), `first ${"x".repeat(60)}`)
      const { store: leading, region } = s.leader("k")
      const spare = s.spares("k")[0]
      // Make this link so slow that, while one chunk is in flight, another leader with a faster link can replace the
      // peer.
      s.cluster.network.slowDown(leading.host, spare.host, s.rng.between(150, 400))
      const next = s.followers("k")[0]
      s.cluster.network.slowDown(next.host, spare.host, 15)
      const first = s.addPeer("k", spare, Learner)
      const receiving = (): boolean => spare.running?.handle.incoming.stateOf(region.id) === "receiving"
      s.until("the spare receives the first snapshot", receiving)
      for (let i = 0; i < 6; i++) s.delete(keyOf(i))
      s.transferLeader("k", next)
      s.removePeer("k", spare)
      // The slow disk gives the first stream time to write or delete its chunks while the second stream is running.
      spare.disk.stallDataMs = s.rng.between(10, 40)
      const second = s.addPeer("k", spare, Learner)
      s.assert(first.id !== second.id, "the new peer has the id of the removed one")
      s.put("k99", "last")
      s.heal()
      s.holds(spare, "k99", "last", 20_000)
      spare.disk.stallDataMs = 0
      for (let i = 0; i < 6; i++)
        s.assert(s.local(spare, keyOf(i)) === undefined, `the spare has the deleted key ${keyOf(i)}`)
    }
  },
  "found/staged-snapshot-replaced": {
    what: "a snapshot that waits for the store's loop is applied, and a newer one that arrives meanwhile is refused",
    options: { stores: 4, store: { snapshotChunkBytes: 64 } },
    plot: (s) => {
      s.put("a", "1")
      s.split("m")
      for (let i = 0; i < 4; i++) s.put(keyOf(i), "x".repeat(20))
      const { store: leading, region } = s.leader("k")
      const spare = s.followers("z")[0]
      if (spare === leading) s.transferLeader("k", s.followers("k")[0])
      s.removePeer("k", spare)
      const from = s.leader("k").store
      const heldBack = s.wires.gate((_head, _from, to) => (to === spare ? "hold" : undefined))
      s.addPeer("k", spare, Learner)
      s.until("the spare has a peer without data", () => s.status(spare, region.id) !== undefined)
      const answers = s.wires.hold(
        (message, sender) =>
          sender === spare &&
          message.regionId === region.id &&
          typeOf(message) === eraftpb.MessageType.MsgHeartbeatResponse
      )
      s.until("a heartbeat response is under way", () => answers.count > 0)
      s.cluster.network.slowDown(from.host, spare.host, 30)
      heldBack.end()
      s.until(
        "the spare receives the first snapshot",
        () => spare.running?.handle.incoming.stateOf(region.id) === "receiving"
      )
      s.cluster.network.slowDown(spare.host, from.host, 300)
      spare.disk.stallLogMs = 4_500
      s.put("z", "1")
      const waiting = (): boolean => spare.running?.handle.mailbox.isEmpty === false && stagedOn(spare).manifests > 0
      s.until("the spare has all chunks", waiting)
      s.cut(spare, from)
      s.put("k", "2")
      s.until("the snapshot times out at its sender", () => s.countOf("SnapshotSent", (e) => "ok" in e && !e.ok) > 0)
      s.heal()
      s.cluster.network.slowDown(from.host, spare.host, 60)
      answers.release()
      const sent = (): number =>
        s.countOf("SnapshotGenerated", (e) => e.type === "SnapshotGenerated" && e.regionId === region.id)
      const before = sent()
      s.until("a newer snapshot is sent", () => sent() > before)
      s.forMs(100)
      from.host.pause()
      spare.disk.stallLogMs = 0
      const { passes } = spare.running!.handle.counters
      s.until("the spare's loop continues", () => (spare.running?.handle.counters.passes ?? 0) > passes + 3)
      from.host.resume()
      s.holds(spare, "k", "2", 20_000)
    }
  },
  "found/snapshot-of-an-applied-index": {
    what: "a leader that underestimates its follower's log learns the real position when its snapshot is refused",
    options: { store: { logGcIntervalMs: 20, logGcThreshold: 5 } },
    plot: (s) => {
      s.put("k", "1")
      s.removePeer("k", s.followers("k")[0])
      for (let i = 0; i < 20; i++) s.put("k", `${i}`)
      const { store: old, status, region } = s.leader("k")
      s.admin(old, region, { type: "compactLog", index: status.appliedIndex - 1 })
      s.forMs(100)
      const next = s.followers("k")[0]
      const answers = s.wires.hold((message, from) => from === old && typeOf(message) === MsgAppendResponse)
      s.transferLeader("k", next)
      const { term } = s.leader("k").status
      const from = peerOn(region, old)!
      const to = peerOn(region, next)!
      const message = eraftpb.Message.create({
        msgType: MsgAppendResponse,
        term,
        from: from.id,
        to: to.id,
        reject: true,
        index: s.leader("k").status.lastIndex - 1
      })
      const envelope = { regionId: region.id, fromPeer: from, toPeer: to, regionEpoch: epochOf(region), message }
      s.wires.deliver(next, encode(raft_serverpb.RaftMessage, raft_serverpb.RaftMessage.create(envelope)))
      s.until("a snapshot was refused", () => s.countOf("SnapshotRefused", (_event, store) => store === old) > 0)
      answers.drop()
      s.put("k", "last")
      s.holds(old, "k", "last")
    }
  },
  "found/chunks-of-a-dropped-snapshot": {
    what: "no part of a snapshot stays on disk when its peer is destroyed while the rest arrives",
    options: { stores: 4, store: { snapshotChunkBytes: 1_024, snapshotTimeoutMs: 20_000, stalePeerCheckMs: 60_000 } },
    plot: (s, { store: leading, region, spares: [spare], followers: [next] }) => {
      s.put("k", "1")
      const kept = (): number => stagedOn(spare).keys
      // Another leader with a faster link removes the peer before the stream has ended.
      s.cluster.network.slowDown(leading.host, spare.host, s.rng.between(400, 500))
      const peer = s.addPeer("k", spare, Learner)
      const receiving = (): boolean => spare.running?.handle.incoming.stateOf(region.id) === "receiving"
      s.until("the spare receives the snapshot", receiving)
      s.transferLeader("k", next)
      spare.disk.stallDataMs = 3_000
      s.removePeer("k", spare)
      // The write of the tombstone is slow. Later writes, of chunks, are fast.
      s.until(
        "its tombstone is being written",
        () => spare.running?.handle.peers.get(region.id)?.destroyOrder !== undefined
      )
      spare.disk.stallDataMs = 0
      const gone = (): boolean => s.countOf("RegionDestroyed", (e) => "peerId" in e && e.peerId === peer.id) > 0
      s.until("the peer is destroyed", gone)
      s.heal()
      s.until("all chunks are deleted", () => kept() === 0, 2_000)
    }
  }
}
