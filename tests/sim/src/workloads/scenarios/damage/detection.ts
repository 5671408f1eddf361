/** Replicas with wrong or unreadable data are found and replaced. */
import { WriteBatch } from "@reefkv/engine"
import type { SimStore } from "@reefkv/sim"
import type { Scenarios } from "../calm.ts"
import { bytesOf, decodeUtf8 } from "../steps.ts"
import { isDamaged, isWholeWithout, rotValue, victim } from "./replacement.ts"

/** Keys of the chunks of a snapshot that the store receives. */
const stagedChunks = (store: SimStore): Array<Uint8Array> => {
  const keys: Array<Uint8Array> = []
  const staged = { start: bytesOf("snapshot/"), end: bytesOf("snapshot0"), limit: 1_000, keyOnly: true }
  store.running!.engine.latest.scan("raft", staged, (key) => {
    if (/\d$/.test(decodeUtf8(key))) keys.push(key.slice())
  })
  return keys
}

export const damage: Scenarios = {
  "consistency-of-each-region": {
    what: "the timer of the consistency check compares the replicas of each region in turn, on all stores",
    options: { store: { consistencyCheckIntervalMs: 200 } },
    plot: (s) => {
      const regions = s.splitInto("m").map(({ region }) => region.id)
      const checked = new Set<string>()
      s.onEvent((event, store) => {
        if (event.type === "ConsistencyChecked") checked.add(`${event.regionId} ${store.host.name}`)
      })
      s.until("all replicas are compared", () => checked.size === regions.length * s.stores.length, 5_000)
    }
  },
  "consistency-mismatch": {
    what: "the consistency check finds a replica whose data differs, and the replica is replaced, also after a restart",
    options: { store: { consistencyCheckIntervalMs: 200 } },
    plot: (s, { region: { id } }) => {
      s.put("k", "1")
      const store = victim(s, s.followers("k")[0])
      const { peerId } = s.status(store, id)!
      s.holds(store, "k", "1")
      s.cluster.replicas.ignored.add(store)
      s.world.after(0, store.host, () => {
        const other = new WriteBatch().put("default", bytesOf("k"), bytesOf("other"))
        store.host.fork(store.running!.engine.write(other, { sync: true }))
      })
      // Write another key, because an unchanged region is not checked again.
      s.put("l", "1")
      s.until("the replica is found", () => isDamaged(s, store, id))
      // Restart the store. The row checksums are valid, so after the restart only the store's damage record shows that
      // the data is wrong.
      s.forMs(50)
      s.kill(store)
      s.start(store)
      s.assert(isDamaged(s, store, id), "the peer is no longer damaged after a restart")
      s.mustGet("k", "1")
      s.haltScheduling(false)
      s.until("another peer has taken its place", () => isWholeWithout(s, "k", peerId), 20_000)
      s.cluster.replicas.ignored.clear()
    }
  },
  "damaged-snapshot": {
    what: "a peer halts if a chunk of its snapshot is corrupt, also after a restart, and the store's other region is served",
    options: { stores: 4, store: { snapshotChunkBytes: 1_000 } },
    plot: (s) => {
      for (let i = 0; i < 5; i++) s.put(`z${i}`, "v".repeat(900))
      s.put("a", "left")
      s.splitInto("m")
      const store = victim(s, s.spares("z")[0])
      s.addCaughtUp("a", store)
      const { id } = s.region("z")
      s.hand(({ label }) => (label === "snapshot.end" ? "hold" : "pass"))
      const peer = s.addPeer("z", store)
      s.until("all chunks are there", () => s.cluster.network.holding > 0)
      // Without a sync a restart would restore the intact chunk.
      s.world.after(0, store.host, () => store.host.fork(store.running!.engine.sync))
      s.until("they are durable", () => store.disk.disk.pendingWrites === 0)
      const [, second] = stagedChunks(store)
      s.assert(second !== undefined && store.disk.rotValue("raft", second), "there is no second chunk")
      s.hand(undefined)
      s.cluster.network.release()
      s.until("the damage is found", () => isDamaged(s, store, id))
      s.assert(s.entries(store) > 1, "no part of the snapshot was applied")
      if (s.rng.chance(0.5)) {
        s.stop(store)
        s.start(store)
        s.until("the peer is damaged after the restart, too", () => isDamaged(s, store, id))
      }
      s.put("a", "left, later")
      s.holds(store, "a", "left, later")
      s.put("z0", "without it")
      s.removePeer("z", store)
      s.until("the damaged peer is removed", () => s.status(store, id) === undefined)
      s.until("its data is deleted", () => s.entries(store) === 1)
      const successor = s.addPeer("z", store)
      s.holds(store, "z0", "without it")
      s.assert(successor.id > peer.id, "the new peer has the id of the removed one")
    }
  },
  "damaged-and-removed": {
    what: "a damaged peer that was removed while its store was isolated is destroyed after it asks the scheduler, or replaced",
    options: { store: { scrubIntervalMs: 50, stalePeerCheckMs: 500 } },
    plot: (s, { region: { id } }) => {
      s.put("k", "1")
      const store = victim(s, s.followers("k")[0])
      rotValue(s, store, "k")
      s.until("the damage is found", () => isDamaged(s, store, id))
      s.isolate(store)
      s.removePeer("k", store)
      const successor = s.rng.chance(0.5) ? s.addPeer("k", store) : undefined
      s.put("k", "2")
      s.heal()
      s.until("the damaged peer is destroyed", () => s.status(store, id)?.peerId === successor?.id)
      s.holds(store, "k", successor === undefined ? undefined : "2")
    }
  }
}
