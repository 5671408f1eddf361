/** The scripted runs of TinyKV's tests. Each has five stores and five replicas, unless its options say otherwise. */

import type { SimStore } from "@reefkv/sim"
import { compareEnds, epochOf, equalBytes, formatRegion } from "@reefkv/wire"
import { electionMs, type Scenarios } from "../scenarios/calm.ts"
import { peerOn, type Steps } from "../scenarios/steps.ts"

const logLimit = 10

/** The scheduler removes the store's peer, after a leadership transfer where that is needed. */
const removePeer = (s: Steps, store: SimStore): void => {
  const { id } = s.region("k")
  const isRemoved = (): boolean => {
    const region = s.leads("k")?.region
    return region !== undefined && peerOn(region, store) === undefined
  }
  // Retry the operator. The scheduler refuses it until it knows, for example, that a new leader's followers are up to
  // date.
  s.until(`${store.host.name} has no peer`, () => {
    if (!isRemoved()) s.tryOperator({ kind: "remove-peer", regionId: id, storeId: store.storeId })
    return isRemoved()
  })
  s.until(`${store.host.name} holds nothing`, () => s.status(store, id) === undefined && s.entries(store) === 0)
}
const membersAre = (s: Steps, ...stores: ReadonlyArray<SimStore>): void => {
  const region = s.region("k")
  const isMember = (store: SimStore): boolean => peerOn(region, store) !== undefined
  s.assert(region.peers.length === stores.length && stores.every(isMember), `${formatRegion(region)} has other members`)
}

export const plots: Scenarios = {
  "one-partition": {
    what: "a leader with the majority continues; a leader with the minority is replaced, and its store catches up",
    plot: (s, { store: first, followers: [a, b, c, d] }) => {
      s.partition([a, b], [first, c, d!])
      s.put("k1", "v1")
      s.forMs(electionMs)
      for (const store of [a, b])
        s.assert(s.local(store, "k1") === undefined, `${store.host.name} receives from the majority`)
      s.assert(s.leader("k1").store === first, "the leader with the majority was replaced")
      s.heal()
      for (const store of [a, b]) s.holds(store, "k1", "v1")

      s.partition([first, a], [b, c, d!])
      s.put("k1", "changed")
      s.assert(![first, a].includes(s.leader("k1").store), "the leader with the minority still leads")
      s.assert(s.local(first, "k1") === "v1", "the old leader receives the new one's writes")
      s.heal()
      s.holds(first, "k1", "changed")
    }
  },
  "one-snapshot": {
    what: "a store that needs compacted entries catches up by a snapshot, deletes included",
    options: { store: { logGcCountLimit: logLimit, logGcThreshold: 2 } },
    plot: (s, { region: { id }, followers: [late] }) => {
      for (const n of [1, 2]) s.put(`k${n}`, `v${n}`)
      for (const store of s.stores) s.holds(store, "k2", "v2")
      s.isolate(late)
      for (let n = 100; n < 115; n++) s.put(`k${n}`, `v${n}`)
      s.delete("k2")
      const there = s.status(late, id)!.appliedIndex
      s.until("the other logs are compacted past the isolated store's position", () =>
        s.stores.every((store) => store === late || s.status(store, id)!.truncatedIndex > there)
      )
      s.assert(s.local(late, "k100") === undefined && s.local(late, "k2") === "v2", "the store is not behind")
      s.heal()
      const hasAll = (): void => {
        s.holds(late, "k114", "v114")
        s.holds(late, "k2", undefined)
        s.holds(late, "k1", "v1")
      }
      hasAll()
      s.until("a snapshot was applied", () => s.countOf("SnapshotApplied", (_, at) => at === late) > 0)
      for (const how of ["stop", "kill"] as const) {
        s[how](late)
        s.start(late)
        hasAll()
      }
      s.put("k115", "v115")
      s.until("no log is longer than twice its limit", () =>
        s.stores.every((store) => {
          const { lastIndex, truncatedIndex } = s.status(store, id)!
          return lastIndex - truncatedIndex <= 2 * logLimit
        })
      )
    }
  },
  "transfer-leader": {
    what: "leadership can be transferred to each of five stores, and the scheduler learns of it",
    plot: (s, { region: { id } }) => {
      for (const store of s.rng.shuffle([...s.stores, ...s.stores])) {
        const { storeId } = store
        s.until(`${store.host.name} leads`, () => {
          if (s.leads(id)?.store !== store) s.tryOperator({ kind: "transfer-leader", regionId: id, toStoreId: storeId })
          return s.leads(id)?.store === store
        })
        s.untilReported(id, ({ leader }) => leader?.storeId === storeId)
        s.put("k", `by ${storeId}`)
      }
    }
  },
  "basic-conf-change": {
    what: "a region shrinks to one replica and grows again, also with a new peer on a store that had one before",
    plot: (s, { store: one, region, followers: [two, three, ...rest] }) => {
      s.put("k0", "v0")
      for (const store of [two, three, ...rest]) removePeer(s, store)
      membersAre(s, one)
      s.put("k1", "v1")
      s.forMs(electionMs)
      for (const store of [two, three, ...rest]) s.assert(s.entries(store) === 0, `${store.host.name} holds data again`)

      const { confVer } = epochOf(s.region("k"))
      const second = s.addPeer("k", two)
      s.assert(epochOf(s.region("k")).confVer === confVer + 1, "one change did not raise conf_ver by one")
      s.assert(second.id > peerOn(region, two)!.id, "the id of a removed peer was used again")
      s.holds(two, "k1", "v1")
      s.assert(s.local(three, "k1") === undefined, "a store outside of the region has its data")
      s.addPeer("k", three)
      s.put("k2", "v2")
      s.holds(three, "k2", "v2")
      membersAre(s, one, two, three)

      removePeer(s, two)
      s.put("k3", "v3")
      s.holds(three, "k3", "v3")
      s.assert(s.entries(two) === 0, "a removed peer received a write")

      // Add a peer on that store again, remove it again, and add yet another peer there.
      s.addPeer("k", two)
      s.holds(two, "k3", "v3")
      removePeer(s, two)
      const last = s.addPeer("k", two)
      for (const n of [0, 1, 2, 3]) s.holds(two, `k${n}`, `v${n}`)
      const here = s.status(two, region.id)
      s.assert(here?.peerId === last.id, `peer ${here?.peerId} is there instead of peer ${last.id}`)
    }
  },
  "conf-change-remove-leader": {
    what: "a leader can be removed and added again, also when only one other voter is left",
    plot: (s, { store: one, followers: [two, ...rest] }) => {
      s.put("k0", "v0")
      removePeer(s, one)
      s.put("k1", "v1")
      s.assert(s.leader("k").store !== one && s.entries(one) === 0, "the removed leader is still a member")
      s.addPeer("k", one)
      s.holds(one, "k1", "v1")
      for (const store of rest) removePeer(s, store)
      membersAre(s, one, two)
      s.transferLeader("k", one)
      s.put("k2", "v2")
      removePeer(s, one)
      membersAre(s, two)
      s.put("k3", "v3")
      s.addPeer("k", one)
      for (const n of [0, 1, 2, 3]) s.holds(one, `k${n}`, `v${n}`)
    }
  },
  "one-split": {
    what: "both regions of a split refuse each other's keys, and an isolated store gets both afterwards",
    options: { store: { regionMaxBytes: 300, regionSplitBytes: 200 } },
    plot: (s, { region: before, followers: [late] }) => {
      s.isolate(late)
      for (let n = 100; n < 140; n++) s.put(`k${n}`, `v${n}-0123456789`)
      s.untilKnown("the region was split", (regions) => regions.length > 1)
      const { store, region: left } = s.leader("a")
      const right = s.region("k139")
      const all = s.cluster.knownRegions().sort((a, b) => compareEnds(a.endKey, b.endKey))
      s.assert(all[0]!.startKey.length === 0 && all.at(-1)!.endKey.length === 0, "the ranges do not reach both ends")
      for (const [i, region] of all.slice(1).entries()) {
        s.assert(equalBytes(all[i]!.endKey, region.startKey), `${formatRegion(region)} leaves a gap before it`)
      }

      // Write a key of the other region. With the new epoch the error is KeyNotInRegion. With the old epoch it is
      // EpochNotMatch, which lists the current regions.
      const moved = s.answerOf(s.askWrite(store, left, "k139", "x"))
      s.assert(moved._tag === "KeyNotInRegion", `a key of the other region was answered with ${moved._tag}`)
      const stale = s.answerOf(s.askWrite(store, { ...left, regionEpoch: before.regionEpoch }, "k139", "x"))
      const isKnown = stale._tag === "EpochNotMatch" && stale.currentRegions.some(({ id }) => id === left.id)
      s.assert(isKnown, `an old epoch was answered with ${stale._tag}`)

      s.heal()
      for (const key of ["a", "k139"]) {
        s.put(key, "w")
        s.holds(late, key, "w")
      }
      s.until("the isolated store has both regions", () =>
        [left, right].every(({ id }) => s.status(late, id)?.region.peers.length === 5)
      )
    }
  },
  "different-db-path": {
    what: "every store has its own data, and returns with it after a restart",
    options: { scheduler: { maxReplicas: 3 } },
    plot: (s, { region, spares: [outside, another] }) => {
      s.put("k", "v")
      const members = s.membersOf(region)
      for (const store of members) s.holds(store, "k", "v")
      s.assert(new Set(s.stores.map(({ disk }) => disk.disk)).size === 5, "two stores share a disk")
      const before = s.stores.map((store) => [store.storeId, s.status(store, region.id)?.peerId])
      for (const store of s.stores) s.rng.chance(0.5) ? s.stop(store) : s.kill(store)
      for (const store of s.rng.shuffle(s.stores)) s.start(store)
      for (const store of members) s.holds(store, "k", "v")
      const after = s.stores.map((store) => [store.storeId, s.status(store, region.id)?.peerId])
      s.assert(after.join() === before.join(), `stores and peers were ${before.join(" ")}, and are ${after.join(" ")}`)
      for (const store of [outside, another]) s.assert(s.entries(store) === 0, `${store.host.name} has data`)
    }
  }
}
