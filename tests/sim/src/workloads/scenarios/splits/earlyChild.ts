/**
 * Scenarios in which a store has a peer of a split's child region before it has the parent region. The parent's first
 * snapshot is from before the split and is delayed, while the child's vote requests already create the child's peer.
 * The scenarios differ in the state of the child's peer when the store finally applies the split.
 */

import type { SimStore } from "@reefkv/sim"
import { isAppend } from "@reefkv/sim"
import { metapb } from "@reefkv/wire"
import type { Scenarios } from "../calm.ts"
import { addVoter, change, peerOn, remove, type Steps } from "../steps.ts"
import { bothHalves } from "./faults.ts"

interface Early {
  /** The store that receives the parent late. */
  readonly late: SimStore
  readonly parentId: number
  readonly childId: number
  /** Lets the parent's snapshot pass. */
  readonly release: () => void
  /** Lets the child's snapshots pass. */
  readonly open: () => void
  readonly untilSplit: () => void
}

const early = (s: Steps, childSnapshots: "pass" | "break" | "hold"): Early => {
  s.put("a", "1")
  s.put("z", "1")
  const parentId = s.region("z").id
  const [late] = s.spares("z")
  let first: unknown
  let released = false
  let open = false
  const gate = s.wires.gate((head, _from, to) => {
    if (to !== late) return undefined
    if (head.regionId !== parentId) return open ? undefined : childSnapshots
    first ??= head
    return head === first && !released ? "hold" : undefined
  })
  s.addPeer("z", late)
  s.until("the parent's snapshot is on its way", () => gate.asked > 0)
  s.split("m")
  const childId = s.region("a").id
  s.until("the child is on the store", () => s.status(late, childId) !== undefined)
  return {
    late: late,
    parentId,
    childId,
    release: () => {
      s.assert((s.status(late, parentId)?.region.peers.length ?? 0) === 0, "the parent has its data too early")
      released = true
    },
    open: () => {
      open = true
    },
    untilSplit: () =>
      s.until("the parent is split on the store", () => {
        const parent = s.status(late, parentId)?.region
        return parent?.peers.length === 4 && parent.startKey.length > 0
      })
  }
}

export const earlyChildren: Scenarios = {
  split_should_split_existing_same_uninitialied_peer: {
    what: "an empty peer with the id that the split assigns gets its range and data from the split",
    options: { stores: 4 },
    plot: (s) => {
      const { late, childId, release, open, untilSplit } = early(s, "break")
      s.assert(s.status(late, childId)?.region.peers.length === 0, "the child is not empty")
      release()
      untilSplit()
      s.until("the child has its range", () => s.status(late, childId)?.region.peers.length === 4)
      s.assert(s.local(late, "a") === "1", "the child has no data")
      s.assert(
        s.countOf("SnapshotApplied", (event) => "regionId" in event && event.regionId === childId) === 0,
        "the child got its data by a snapshot, not by the split"
      )
      open()
      bothHalves(s)
    }
  },
  split_not_to_split_existing_region: {
    what: "a parent's old and wide snapshot does not overwrite a child that already has data on the store",
    options: { stores: 4 },
    plot: (s) => {
      const { late, childId, release, untilSplit } = early(s, "pass")
      s.until("the child has its snapshot", () => s.status(late, childId)?.region.peers.length === 4)
      s.put("a-new", "only in the child")
      s.holds(late, "a-new", "only in the child")
      release()
      untilSplit()
      s.assert(s.local(late, "a-new") === "only in the child", "the child's data was overwritten")
      const refused = s.countOf("SnapshotRefused", (event) => "reason" in event && event.reason.includes("overlaps"))
      s.assert(refused > 0, "the wide snapshot was not refused")
      bothHalves(s)
    }
  },
  split_not_to_split_existing_tombstone_region: {
    what: "a split does not create a peer that was removed from the store before the split is applied there",
    options: { stores: 4 },
    plot: (s) => {
      const { late, childId, release, untilSplit } = early(s, "break")
      s.removePeer("a", late)
      s.until("the child is destroyed", () => s.status(late, childId) === undefined)
      if (s.rng.chance(0.5)) {
        s.kill(late)
        s.start(late)
      }
      release()
      untilSplit()
      s.assert(s.status(late, childId) === undefined, "the split created the removed child")
      s.until("the child's data is deleted", () => s.local(late, "a") === undefined)
      bothHalves(s)
    }
  },
  split_not_to_split_existing_different_uninitialied_peer: {
    what: "a split does not change a newer peer of the child that has another peer id",
    options: { stores: 4 },
    plot: (s) => {
      const { late, childId, release, open, untilSplit } = early(s, "break")
      s.removePeer("a", late)
      const peer = s.addPeer("a", late)
      s.until("the child has a newer peer", () => s.status(late, childId)?.peerId === peer.id)
      release()
      untilSplit()
      s.forMs(s.rng.double() * 50)
      s.assert(s.status(late, childId)?.peerId === peer.id, "the split replaced the newer peer")
      s.assert(s.status(late, childId)?.region.peers.length === 0, "the split gave its data to the newer peer")
      s.assert(s.local(late, "a") === undefined, "the child's data was not deleted")
      open()
      s.holds(late, "a", "1")
      bothHalves(s)
    }
  },
  split_continue_when_destroy_peer_after_mem_check: {
    what: "a split is applied although the empty child is destroyed at the same time",
    options: { stores: 4 },
    plot: (s) => {
      const { late, childId, release, open, untilSplit } = early(s, "break")
      late.disk.stallDataMs = s.rng.below(12)
      const { store, region } = s.leader("a")
      const peer = peerOn(region, late)!
      const waitMs = s.rng.double() * 40
      const releaseFirst = s.rng.chance(0.5)
      if (releaseFirst) {
        release()
        s.forMs(waitMs)
      }
      s.ask(store, region, change(remove(peer)))
      s.forMs(s.rng.double() * 10)
      if (!releaseFirst) release()
      untilSplit()
      s.removePeer("a", late)
      late.disk.stallDataMs = 0
      s.until("the child is destroyed", () => s.status(late, childId) === undefined)
      s.until("the child's data is deleted", () => s.local(late, "a") === undefined)
      open()
      const again = metapb.Peer.create({ id: s.newId(), storeId: late.storeId })
      s.mustAdmin(
        "another peer",
        "a",
        () => change(addVoter(again)),
        ({ peers }) => peers.some(({ id }) => id === again.id)
      )
      s.holds(late, "a", "1")
      bothHalves(s)
    }
  },
  node_split_overlap_snapshot: {
    what: "a store refuses the child's snapshot while its parent still covers the range, and changes no data",
    options: { stores: 4 },
    plot: (s) => {
      const { late, parentId, childId, release, open, untilSplit } = early(s, "hold")
      const behind = s.wires.lose(
        (message, from, to) => to === late && message.regionId === parentId && isAppend(message, from, to)
      )
      release()
      s.until(
        "the parent has its data, with the range from before the split",
        () => s.status(late, parentId)?.region.endKey.length === 0 && s.local(late, "a") === "1"
      )
      s.put("a", "2")
      open()
      s.until("the child's snapshot is refused", () =>
        s.events.some(
          ({ store, event }) => store === late && event.type === "SnapshotRefused" && event.regionId === childId
        )
      )
      s.until("the sender knows", () => s.countOf("SnapshotSent", (e) => e.type === "SnapshotSent" && !e.ok) > 0)
      s.forMs(100)
      s.assert(
        s.status(late, childId)?.region.peers.length === 0,
        "the child has data although its parent still covers the range"
      )
      s.assert(s.local(late, "a") === "1", "the parent's data was changed")
      behind.end()
      untilSplit()
      s.holds(late, "a", "2")
      bothHalves(s)
    }
  },
  pending_peer_in_heartbeat_during_split: {
    what: "a peer that waits for its snapshot is reported as pending in both regions of a split, until each has its data",
    options: { stores: 4 },
    plot: (s) => {
      s.put("a", "1")
      const parentId = s.region("z").id
      const [late] = s.spares("a")
      const gate = s.wires.gate((_head, _from, to) => (to === late ? "break" : undefined))
      s.addPeer("a", late)
      const pending = (regionId: number): boolean =>
        s.knownRegion(regionId)?.pendingPeers.some(({ storeId }) => storeId === late.storeId) === true
      s.untilKnown("the new peer is pending", () => pending(parentId))
      s.split("m")
      const childId = s.region("a").id
      s.untilKnown("it is pending in both regions", () => pending(parentId) && pending(childId))
      gate.end()
      s.untilKnown("it is no longer pending", () => !pending(parentId) && !pending(childId))
      bothHalves(s)
      s.holds(late, "a", "1")
    }
  }
}
