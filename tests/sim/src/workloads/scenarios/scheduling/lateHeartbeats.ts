/** Heartbeats that arrive late, are lost or overtake each other, and requests for split ids with an old region. */

import { pdChannel, simClusterId } from "@reefkv/sim"
import { epochOf, metapb, pdpb, services } from "@reefkv/wire"
import { Effect } from "effect"
import type { Scenarios } from "../calm.ts"
import { hasEpochOf, heartbeatOf } from "../steps.ts"

export const lateHeartbeats: Scenarios = {
  "late-heartbeat": {
    what: "the scheduler ignores heartbeats of an old leader that arrive after those of the new one",
    plot: (s) => {
      const { network } = s.cluster
      const old = s.leader("k000")
      const regionId = old.region.id
      s.hand((frame) => (heartbeatOf(frame) !== undefined && frame.from === old.store.host ? "hold" : "pass"))
      s.until("heartbeats of the old leader are under way", () => network.holding > 2)
      s.isolate(old.store)
      s.until("another leads", () => s.leader(regionId).store !== old.store)
      const { store } = s.leader(regionId)
      s.untilReported(regionId, ({ leader }) => leader?.storeId === store.storeId)
      const before = s.knownRegion(regionId)!
      const events = s.schedulerEvents()
      s.hand(undefined)
      network.release()
      s.forMs(s.rng.between(20, 200))
      // Check the events as well as the final state, because the new leader's next heartbeat would correct a wrong
      // change.
      const { storeId } = old.store
      s.assert(
        !events.some((event) => event.type === "RegionChanged" && event.leaderStoreId === storeId),
        `late heartbeats of store ${storeId} made it the leader again`
      )
      const after = s.knownRegion(regionId)!
      s.assert(
        after.leader?.storeId === s.leader(regionId).store.storeId && after.term >= before.term,
        `the scheduler's leader is store ${after.leader?.storeId} in term ${after.term}, after term ${before.term}`
      )
    }
  },
  "late-parent-heartbeat": {
    what: "the scheduler ignores heartbeats from before a split that arrive after both regions reported",
    plot: (s) => {
      const { network } = s.cluster
      s.hand((frame) => (heartbeatOf(frame) === undefined ? "pass" : "hold"))
      s.until("heartbeats of the whole region", () => network.holding > 0)
      // The held heartbeats are from before the split. Let all later heartbeats pass.
      s.hand(undefined)
      const halves = s.splitInto("k003")
      for (const { region } of halves) s.untilReported(region.id, hasEpochOf(region))
      network.release()
      s.forMs(s.rng.between(20, 200))
      for (const [at, key] of ["k000", "k005"].entries()) {
        const expected = halves[at]!.region
        s.assert(s.routeTo(key)?.id === expected.id, `${key} is in region ${s.routeTo(key)?.id}, not ${expected.id}`)
        s.assert(hasEpochOf(expected)(s.knownRegion(expected.id)!), `region ${expected.id} has an older epoch again`)
      }
    }
  },
  "epoch-jumps": {
    what: "the scheduler accepts a heartbeat after several splits and conf changes whose heartbeats were lost",
    options: { stores: 4 },
    plot: (s) => {
      const before = s.region("k005")
      s.hand((frame) => (heartbeatOf(frame) === undefined ? "pass" : "lose"))
      const cuts = ["k002", "k004"]
      for (const change of s.rng.shuffle(["split", "move", "split", "move"])) {
        // The scheduler allocates split ids for a newer epoch than it knows, because the heartbeat can still be under way.
        if (change === "split") s.splitInto(cuts.shift()!)
        else {
          s.addCaughtUp("k005", s.spares("k005")[0])
          s.removePeer("k005", s.followers("k005")[0])
        }
      }
      // At first, let only this region's heartbeats pass. Heartbeats of its children would evict the old, wide region
      // from the scheduler.
      const now = s.region("k005")
      s.hand((frame) => ([undefined, now.id].includes(heartbeatOf(frame)) ? "pass" : "lose"))
      s.untilReported(now.id, hasEpochOf(now))
      s.assert(epochOf(now).version === epochOf(before).version + 2, "the region was not split twice")
      s.assert(epochOf(now).confVer >= epochOf(before).confVer + 6, "the region's peers have not changed")
    }
  },
  "stale-region-over-hole": {
    what: "the scheduler ignores a stale, wide region that begins in a gap and covers newer regions",
    plot: (s) => {
      const { network } = s.cluster
      const events = s.schedulerEvents()
      const parent = s.region("k000").id
      const [wide] = s.splitInto("k005")
      s.untilReported(wide!.region.id, () => true)
      s.hand((frame) => (heartbeatOf(frame) === undefined || heartbeatOf(frame) === parent ? "pass" : "hold"))
      s.until("a heartbeat of the wide region is under way", () => network.holding > 0)
      // The heartbeats of the wide region stay held. Split it into three parts, and let only the middle part's
      // heartbeats pass.
      let stale = network.holding
      const [, middle] = s.splitInto("k002", "k003")
      const heard = [parent, middle!.region.id]
      s.hand((frame) => (heard.includes(heartbeatOf(frame) ?? parent) ? "pass" : "lose"))
      s.untilReported(middle!.region.id, hasEpochOf(middle!.region))
      s.assert(s.routeTo("k000")?.id === undefined, "the scheduler's regions have no gap, so the plot tests nothing")
      network.release(() => stale-- > 0)
      s.forMs(s.rng.between(20, 100))
      s.assert(s.routeTo("k002")?.id === middle!.region.id, `k002 belongs to region ${s.routeTo("k002")?.id} now`)
      s.assert(s.routeTo(wide!.region.id) === undefined, "the stale wide region was accepted")
      s.assert(
        events.every((event) => event.type !== "RegionChanged" || !event.evictedRegionIds.includes(middle!.region.id)),
        `the stale wide region evicted region ${middle!.region.id} for a while`
      )
    }
  },
  "evicted-by-id": {
    what: "a region whose range other regions have taken is found neither by key nor by id, and its operator ends",
    plot: (s) => {
      const events = s.schedulerEvents()
      const parent = s.region("k000").id
      const [wide] = s.splitInto("k004")
      const { id } = wide!.region
      s.untilReplicated(id)
      s.untilReported(id, ({ pendingPeers }) => pendingPeers.length === 0)
      // The heartbeats of the wide region are lost. It is split, and the first part's heartbeat arrives.
      s.hand((frame) => (heartbeatOf(frame) === id || frame.label === "step" ? "lose" : "pass"))
      const to = s.stores.find((store) => store !== s.leader(id).store)!
      const started = s.tryOperator({ kind: "transfer-leader", regionId: id, toStoreId: to.storeId })
      const [first] = s.splitInto("k002")
      s.untilReported(first!.region.id, () => true)
      s.assert(s.routeTo(id) === undefined, `region ${id} is found although other regions have its range`)
      s.assert(s.routeTo("k005")?.id === parent, "another region was removed too")
      s.assert(s.routeTo("k003")?.id === undefined, `k003 is in region ${s.routeTo("k003")?.id}`)
      if (started) {
        s.until("the operator of the removed region has ended", () =>
          events.some((event) => event.type === "OperatorEnded" && event.regionId === id)
        )
      }
      s.hand(undefined)
      s.untilReported(id, hasEpochOf(s.region("k003")))
    }
  },
  "ask-split-checked": {
    what: "the scheduler allocates split ids only for a region with the id, range, epoch and peers that it knows",
    plot: (s) => {
      const before = s.region("k000")
      const [left, right] = s.splitInto("k003").map(({ region }) => region)
      for (const region of [left!, right!]) s.untilReported(region.id, hasEpochOf(region))
      const { rpc, clients, scheduler } = s.cluster
      const ask = (region: metapb.Region): ReadonlyArray<pdpb.SplitID> => {
        const header = pdpb.RequestHeader.create({ clusterId: simClusterId })
        const request = pdpb.AskBatchSplitRequest.create({ header, region, splitCount: s.rng.between(1, 3) })
        const asked = pdChannel(clients, scheduler.host, rpc).unary(services.PD.methods.AskBatchSplit, request, {
          timeoutMs: 1_000
        })
        return s.run.wait("ask-split", (done) =>
          clients.fork(Effect.match(asked, { onSuccess: ({ ids }) => done(ids), onFailure: () => done([]) }))
        )
      }
      const { startKey, endKey } = right!
      const wrong: ReadonlyArray<readonly [string, metapb.Region]> = [
        ["the region of before the split", before],
        ["another id with the range of a region", { ...left!, id: left!.id + 1_000 }],
        ["the range of its neighbour", { ...left!, startKey, endKey }],
        ["an older conf_ver", { ...right!, regionEpoch: { ...epochOf(right!), confVer: 1 } }],
        ["other peers", { ...right!, peers: right!.peers.slice(1) }]
      ]
      for (const [what, region] of s.rng.shuffle(wrong)) {
        s.assert(ask(metapb.Region.create(region)).length === 0, `ids were allocated for ${what}`)
      }
      const given = new Set<number>()
      for (const region of [left!, right!, left!]) {
        const ids = ask(region)
        s.assert(ids.length > 0, "a valid request got no ids")
        for (const { newRegionId, newPeerIds } of ids) {
          s.assert(newPeerIds.length === region.peers.length, "not one peer id per peer")
          for (const id of [newRegionId, ...newPeerIds]) {
            s.assert(!given.has(id), `id ${id} was allocated twice`)
            given.add(id)
          }
        }
      }
      // Ids that were allocated and not used are never allocated again.
      const pieces = s.splitInto("k001")
      s.assert(!pieces.some(({ region }) => given.has(region.id)), "a region has an id that was allocated before")
    }
  },
  "reported-at-once": {
    what: "the scheduler learns of a new leader, range and member at once, however long the heartbeat interval is",
    options: { stores: 4, store: { regionHeartbeatIntervalMs: 60_000 } },
    plot: (s) => {
      const soonMs = 200
      for (const what of s.rng.shuffle(["leader", "range", "member"])) {
        if (what === "leader") {
          s.transferLeader("k005", s.followers("k005")[0])
          const { store, region } = s.leader("k005")
          s.untilReported(region.id, ({ leader }) => leader?.storeId === store.storeId, soonMs)
        } else if (what === "range") {
          for (const { region } of s.splitInto("k003")) s.untilReported(region.id, hasEpochOf(region), soonMs)
        } else {
          const peer = s.addCaughtUp("k005", s.spares("k005")[0])
          const { id } = s.region("k005")
          s.untilReported(
            id,
            ({ region }) => region?.peers.some((one) => one.id === peer.id && one.role === 0) === true,
            soonMs
          )
        }
      }
    }
  }
}
