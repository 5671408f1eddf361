/**
 * Scenarios in which a store misses the end of a merge, because its replica of the target lags or is removed, or
 * because its replica of the source is damaged or was removed earlier.
 */
import { metapb } from "@reefkv/wire"
import { waitFor } from "../aimed.ts"
import { electionMs, keepLog, type Scenarios } from "../calm.ts"
import { giveUp, recover } from "../damage/lostQuorum.ts"
import { isWholeWithout, victim } from "../damage/replacement.ts"
import { bytesOf, peerOn } from "../steps.ts"
import { abortMs, compactLog, isOfType, isRaftOf, Merging, Type } from "./merging.ts"

export const laggingMerges: Scenarios = {
  "merge/lagging-target": {
    what: "a source that learns of its merge from tombstones keeps its data for the local target, which catches up by its log",
    options: { store: keepLog },
    plot: (s) => {
      const m = Merging.ofTwo(s)
      const slow = m.bystander
      const lagging = m.commitWithout(slow)
      const answers = s.wires.record((message, _, to) => to === slow && message.isTombstone)
      s.until("tombstones have answered the source", () => answers.count > 0)
      s.forMs(electionMs)
      lagging.end()
      m.untilGone()
      s.holds(slow, m.from, m.from)
      s.assert(m.count("MergeCommitted") === 3, "a store has not applied CommitMerge")
    }
  },
  "merge/snapshot-replaces-source": {
    what: "a snapshot of the target replaces the frozen source, also if the target has split since, or the store crashes meanwhile",
    options: { store: keepLog },
    plot: (s) => {
      for (const splitKey of [undefined, "m", "g"]) {
        const m = Merging.ofTwo(s, ["a", "z"])
        const slow = m.bystander
        s.put("b", "deleted")
        const lagging = m.commitWithout(slow)
        s.delete("b")
        if (splitKey !== undefined) s.splitInto(splitKey)
        compactLog(s, m.targetId)
        const applied = m.count("SnapshotApplied")
        lagging.end()
        if (s.rng.chance(0.6)) {
          waitFor(s, 2_000, () => slow.running?.handle.incoming.get(m.targetId) !== undefined)
          s.world.after(s.rng.double() * 15, undefined, () => s.kill(slow))
          s.until("the store is down", () => slow.running === undefined)
          s.start(slow)
        } else s.until("the snapshot is applied", () => m.count("SnapshotApplied") > applied)
        m.untilGone()
        for (const key of ["a", "z"]) s.untilReplicated(s.region(key).id)
        s.holds(slow, "a", "a")
        s.holds(slow, "b", undefined)
        if (splitKey !== undefined) new Merging(s, "a", "z").complete()
      }
    }
  },
  "merge/frozen-by-snapshot": {
    what: "a replica that gets PrepareMerge in a snapshot is frozen, also after a restart, and confirms",
    options: { store: keepLog },
    plot: (s) => {
      const m = Merging.ofTwo(s)
      const slow = m.bystander
      const decisions = s.wires.hold(isOfType(Type.MsgCommitMerge))
      s.wires.lose(isOfType(Type.MsgAbortMerge))
      const lagging = s.wires.lose(isRaftOf(m.sourceId, slow))
      m.orderUntil("the source is frozen", () => m.count("MergeFrozen") === 2)
      compactLog(s, m.sourceId)
      lagging.end()
      s.until("it has confirmed", () => decisions.count > 0)
      s.restart(slow)
      decisions.release()
      m.untilGone()
      s.holds(slow, m.from, m.from)
    }
  },
  "merge/commit-during-snapshot-of-source": {
    what: "a target does not take over while a snapshot replaces the data of its frozen source",
    options: { store: { ...keepLog, snapshotChunkBytes: 64 } },
    plot: (s) => {
      const m = Merging.ofTwo(s)
      s.fill(m.from, 20, 100)
      const slow = m.bystander
      const decisions = m.freeze()
      const lagging = s.wires.lose(isRaftOf(m.sourceId, slow))
      compactLog(s, m.sourceId)
      slow.disk.stallDataMs = 5
      lagging.end()
      s.assert(
        waitFor(s, 5_000, () => s.status(slow, m.sourceId)?.role === "applying snapshot"),
        "the source gets no snapshot"
      )
      decisions.release()
      s.until("the merge is committed", () => m.count("MergeCommitted") > 0)
      s.put(`${m.from}19`, "new")
      slow.disk.stallDataMs = 0
      m.untilGone()
      s.untilReplicated(m.targetId)
      s.holds(slow, `${m.from}19`, "new")
    }
  },
  "merge/source-without-target": {
    what: "a frozen voter or learner is destroyed if its target was removed from the store before it applied CommitMerge",
    options: { stores: 4, store: { stalePeerCheckMs: 600_000 } },
    plot: (s, { spares: [spare] }) => {
      for (const isLearner of s.rng.shuffle([true, false])) {
        if (isLearner) s.addPeer("a", spare, metapb.PeerRole.Learner)
        const m = Merging.ofTwo(s)
        const slow = isLearner ? spare : m.bystander
        const lagging = m.commitWithout(slow)
        s.isolate(slow)
        lagging.end()
        s.removePeer(m.into, slow)
        s.heal()
        s.until("the store has nothing left", () => m.storesWithSource.length === 0 && s.entries(slow) === 0)
        if (!isLearner) s.addCaughtUp(m.into, slow)
      }
    }
  },
  "merge/stale-peer-of-a-merged-region": {
    what: "a learner that was removed while it was cut off is destroyed, although its region has merged since",
    options: { stores: 4 },
    plot: (s, { spares: [spare] }) => {
      const m = Merging.ofTwo(s)
      s.addPeer(m.from, spare, metapb.PeerRole.Learner)
      s.holds(spare, m.from, m.from)
      s.kill(spare, false)
      s.removePeer(m.from, spare)
      m.complete()
      s.forMs(12 * electionMs)
      s.start(spare)
      s.assert(m.storesWithSource.length === 1, "the store has lost its peer too early")
      m.untilGone()
      s.addCaughtUp(m.into, spare)
    }
  },
  "merge/late-vote-request": {
    what: "a late message does not create a peer of a region that has merged",
    plot: (s) => {
      const votes = s.wires.record(({ message }) => message !== undefined && message.commit <= 5)
      const m = Merging.ofTwo(s, ["a", "z"])
      votes.end()
      m.complete()
      s.removePeer("z", s.followers("z")[0])
      s.forMs(electionMs)
      votes.deliver()
      s.forMs(electionMs)
      s.assert(m.storesWithSource.length === 0, "the source exists again")
    }
  },
  "merge/damaged-source": {
    what: "a target halts if it takes over a source that was found damaged after its confirmation, and is replaced",
    options: { stores: 4, store: { scrubIntervalMs: 20 } },
    plot: (s) => {
      const m = Merging.ofTwo(s)
      const store = victim(s, m.bystander)
      const { id: peerId } = peerOn(m.target, store)!
      const decisions = m.freeze()
      s.assert(store.disk.rotValue("default", bytesOf(m.from)), "the store has nothing to damage")
      s.until("the damage is found", () => s.status(store, m.sourceId)?.role === "damaged")
      if (s.rng.chance(0.5)) s.restart(store)
      decisions.release()
      s.until("the target halts", () => s.status(store, m.targetId)?.role === "damaged")
      const { damage } = s.status(store, m.targetId)!
      s.assert(damage!.includes(`region ${m.sourceId}`), `it has gone on until it found the damage itself: ${damage}`)
      s.haltScheduling(false)
      s.until("another peer has taken its place", () => isWholeWithout(s, m.into, peerId), 20_000)
      m.untilGone()
      m.mustHaveValues()
    }
  },
  "merge/lost-quorum": {
    what: "a frozen source that has lost its quorum is recovered after its target, with or without CommitMerge in that log",
    options: { stores: 5 },
    plot: (s) => {
      const m = Merging.ofTwo(s)
      const survivor = m.bystander
      const lost = s.membersOf(m.source).filter((store) => store !== survivor)
      const decisions = m.freeze()
      const hasCommit = s.rng.chance(0.5)
      if (hasCommit) {
        const { commitIndex } = s.status(survivor, m.targetId)!
        s.wires.lose(({ message, regionId }) => regionId === m.targetId && (message?.commit ?? 0) > commitIndex)
        decisions.release()
        waitFor(s, abortMs, () => s.status(survivor, m.targetId)!.lastIndex > commitIndex)
      }
      giveUp(s, lost)
      s.wires.end()
      recover(
        s,
        s.stores.filter((store) => !lost.includes(store))
      )
      m.mustHaveValues()
      s.assert((s.region(m.from).id === m.targetId) === hasCommit, "the merge has not ended as the log says")
    }
  }
}
