/** Scenarios that check that a damaged replica is replaced in any state of its Raft group. */
import { EngineError } from "@reefkv/engine"
import type { SimStore } from "@reefkv/sim"
import type { Scenario, Scenarios } from "../calm.ts"
import { bytesOf, peerOn, type Steps } from "../steps.ts"

/** Allows damaged peers on this store only. A damaged peer on any other store fails the run. */
export const victim = (s: Steps, store: SimStore): SimStore => {
  s.cluster.regions.mayBeDamaged = (storeId) => storeId === store.storeId
  return store
}
export const rotValue = (s: Steps, store: SimStore, key: string): void => {
  s.holds(store, key, s.get(key))
  s.assert(store.disk.rotValue("default", bytesOf(key)), `${store.host.name} has nothing to damage`)
}
export const isDamaged = (s: Steps, store: SimStore, regionId: number): boolean =>
  s.status(store, regionId)?.role === "damaged"

/** True if the region has three intact voters, and the peer with this id is not one of them. */
export const isWholeWithout = (s: Steps, key: string, peerId: number): boolean => {
  const led = s.leads(key)
  if (led === undefined || led.region.peers.length !== 3) return false
  return led.region.peers.every(({ id, storeId, role }) => {
    const here = s.status(s.cluster.storeOf(storeId)!, led.region.id)
    return id !== peerId && role === 0 && here?.peerId === id && here.role !== "damaged" && here.appliedIndex > 0
  })
}

const replacedOf = (stores: 3 | 4, what: string): Scenario => ({
  what,
  options: { stores, store: { scrubIntervalMs: 50 } },
  plot: (s) => {
    s.put("k", "1")
    const { store: leading, region } = s.leader("k")
    const store = victim(s, s.rng.chance(0.5) ? leading : s.followers("k")[0])
    const { id } = peerOn(region, store)!
    rotValue(s, store, "k")
    s.until("the damage is found", () => isDamaged(s, store, region.id))
    // Wait until the store has recorded the damage. Otherwise a restart could write the row again from the log.
    s.forMs(50)
    if (s.rng.chance(0.3)) {
      s.kill(store, false)
      s.start(store)
    }
    s.haltScheduling(false)
    s.until("another peer has taken its place", () => isWholeWithout(s, "k", id), 15_000)
    s.mustGet("k", "1")
  }
})

export const replacement: Scenarios = {
  "found/damaged-leader-of-a-hibernating-group": {
    what: "a hibernating group elects a new leader when its leader is found damaged",
    options: { store: { hibernateAfterTicks: 30, scrubIntervalMs: 50 } },
    plot: (s, { store, region }) => {
      s.put("k", "1")
      victim(s, store)
      s.until("every replica hibernates", () =>
        s.stores.every(({ running }) => running?.handle.peers.get(region.id)?.hibernating === true)
      )
      rotValue(s, store, "k")
      s.until("the damage is found", () => isDamaged(s, store, region.id))
      s.until("another peer leads", () => s.leads("k") !== undefined, 3_000)
      s.mustGet("k", "1")
    }
  },
  "found/damaged-with-a-ready-outstanding": {
    what: "a damaged replica causes no work for its store, although appends for it were waiting",
    plot: (s, { store: leading, region, followers: [store] }) => {
      s.put("k", "1")
      victim(s, store)
      rotValue(s, store, "k")
      // Make each pass of the store's loop slow. The read then finds the damage at the end of a pass, when appends are
      // already waiting for the next pass.
      store.disk.stallLogMs = 60
      s.newClient().getAt(store.storeId, "k", () => {})
      for (let i = 0; i < 100 && !isDamaged(s, store, region.id); i++) {
        s.askWrite(leading, region, "a", `${i}`)
        s.forMs(5)
      }
      s.assert(isDamaged(s, store, region.id), "the damage is not found")
      const { counters } = store.running!.handle
      const before = counters.passes
      s.forMs(200)
      s.assert(counters.passes - before < 400, `${counters.passes - before} passes of the loop in 200 ms`)
      store.disk.stallLogMs = 0
    }
  },
  "found/empty-peer-with-unreadable-votes": {
    what: "a peer without data whose vote is unreadable does not vote, and is replaced",
    options: { stores: 4 },
    plot: (s, { followers: [removed] }) => {
      s.put("k", "1")
      // Pick either a store that never had the region, or a store that has the tombstone of an earlier peer.
      const store = s.rng.chance(0.5) ? s.spares("k")[0] : removed
      victim(s, store)
      s.removePeer("k", removed)
      const { id } = s.region("k")
      s.until("the store has no peer of the region", () => s.status(store, id) === undefined)
      const heldBack = s.wires.gate((_head, _from, to) => (to === store ? "hold" : undefined))
      const peer = s.addPeer("k", store)
      s.until("the store has a peer without data", () => s.status(store, id)?.peerId === peer.id)
      s.until("its term is in the log", () => store.running!.raftLog.group(id) !== undefined)
      s.kill(store)
      s.assert(store.disk.rotState(id), "nothing to damage")
      s.start(store)
      s.until("it is found damaged", () => isDamaged(s, store, id))
      heldBack.end()
      s.haltScheduling(false)
      s.until("another peer has taken its place", () => isWholeWithout(s, "k", peer.id), 20_000)
      s.assert(store.diskFailures === 0, "the store has ended")
    }
  },
  "found/leftover-log-with-unreadable-votes": {
    what: "the log of a removed peer is destroyed after a restart, although its vote is unreadable",
    plot: (s, { followers: [store] }) => {
      s.put("k", "1")
      victim(s, store)
      const { id } = s.region("k")
      store.disk.stallLogMs = 1_000
      s.removePeer("k", store)
      s.until("the peer is destroyed", () => s.status(store, id) === undefined)
      s.kill(store)
      store.disk.stallLogMs = 0
      // `isLeft` is false in the few runs in which the log was destroyed before the kill.
      const isLeft = store.disk.rotState(id)
      s.start(store)
      s.assert(!store.running!.raftLog.groups().includes(id), "the log was not destroyed")
      if (isLeft) s.world.log("it was left over")
    }
  },
  "found/damaged-on-a-live-store-of-3": replacedOf(
    3,
    "a damaged replica is replaced on its own store when all stores have a replica"
  ),
  "found/damaged-on-a-live-store-of-4": replacedOf(4, "a damaged replica on a live store is replaced on another store"),

  "found/only-voter-is-read-during-its-repair": {
    what: "a damaged only voter keeps serving while its learner replaces it, although each read meets the damage again",
    options: { stores: 2 },
    plot: (s, { store, region, followers: [learner] }) => {
      s.put("k", "v")
      s.holds(learner, "k", "v")
      const { router } = victim(s, store).running!
      // A corrupt file, a corrupt value, or a corrupt log entry.
      const where = s.rng.pick([{}, { cf: "default", key: bytesOf("k") } as const, { groupId: region.id }])
      const error = new EngineError({ reason: "corrupt", message: "a wrong checksum", ...where })
      s.haltScheduling(false)
      for (let ms = 0; s.status(learner, region.id)!.role !== "leader"; ms++) {
        s.assert(ms < 5_000, "the learner does not take over")
        s.assert(s.status(store, region.id)?.role !== "damaged", "the voter has halted while it was needed")
        // Later reads of a corrupt file may belong to no region.
        const reader = ms % 2 === 1 && Object.keys(where).length === 0 ? undefined : region.id
        s.world.after(0, store.host, () => router.onDamage(error, reader))
        s.forMs(1)
      }
      s.until("the damaged replica is removed", () => s.status(store, region.id)?.peerId !== peerOn(region, store)!.id)
      s.mustGet("k", "v")
    }
  },
  "found/damage-report-of-the-replaced-peer": {
    what: "a healthy replica is not removed because its store reported the damage of the replica before it",
    options: { store: { scrubIntervalMs: 50 } },
    plot: (s, { followers: [victim] }) => {
      s.put("k", "1")
      const { regions, network, scheduler } = s.cluster
      regions.mayBeDamaged = (storeId) => storeId === victim.storeId
      s.holds(victim, "k", "1")
      s.assert(victim.disk.rotValue("default", bytesOf("k")), "nothing to damage")
      const { id } = s.region("k")
      s.until("the damage is found", () => s.status(victim, id)?.role === "damaged")
      // Wait until several store heartbeats have reported the damage. In half of the runs, one more such heartbeat is
      // held back and arrives late.
      const isOnItsWay = s.rng.chance(0.5)
      let isReleased = false
      s.forMs(700)
      if (isOnItsWay) {
        network.hand = ({ label, from }) => {
          if (label !== "StoreHeartbeat" || from !== victim.host) return "pass"
          return network.holding > 0 || isReleased ? "lose" : "hold"
        }
        s.until("a heartbeat is on its way", () => network.holding > 0)
      } else network.cut(victim.host, scheduler.host)
      s.removePeer("k", victim)
      const peer = s.addPeer("k", victim)
      s.holds(victim, "k", "1")
      if (isOnItsWay) {
        s.untilKnown("the scheduler knows the healthy replica", (known) =>
          known.some(({ region }) => region?.id === id && region.peers.some((one) => one.id === peer.id))
        )
        isReleased = true
        network.release()
      }
      s.haltScheduling(false)
      s.forMs(s.rng.between(100, 400))
      s.assert(peerOn(s.region("k"), victim)?.id === peer.id, "the healthy replica was removed")
    }
  }
}
