/**
 * Scenarios that check that all replicas agree on whether a merge commits or rolls back, despite concurrent changes of
 * the target and store failures at any step.
 */
import type { StoreEvent } from "@reefkv/core"
import { isVote } from "@reefkv/sim"
import { metapb } from "@reefkv/wire"
import { upAgain, waitFor } from "../aimed.ts"
import { electionMs, keepLog, type Scenarios } from "../calm.ts"
import { addLearner, bytesOf, change, show } from "../steps.ts"
import { abortMs, isOfType, isRaftOf, Merging, Type } from "./merging.ts"

export const mergeRaces: Scenarios = {
  "merge/against-split": {
    what: "a split of the target ends the merge, also if CommitMerge follows it in the log",
    plot: (s) => {
      const m = Merging.ofTwo(s)
      const decisions = m.freeze()
      const { region, store } = s.leader(m.targetId)
      // The target's next leader has the split in its log, and is asked to commit the merge before it has applied the
      // split.
      const heir = m.bystander
      const acknowledgements = s.wires.lose(
        (message, _, to) => message.regionId === region.id && to === store && message.message?.reject === false
      )
      const { lastIndex } = s.status(heir, region.id)!
      s.ask(store, region, { type: "split", splitKeys: [bytesOf(m.into === "a" ? "g" : "t")] })
      waitFor(s, electionMs, () => s.status(heir, region.id)!.lastIndex > lastIndex)
      s.onEvent((event) => {
        if (event.type === "LeaderElected" && event.regionId === region.id) decisions.release()
      })
      s.isolate(store)
      s.until("the target has split", () => s.countOf("SplitApplied") > 3)
      acknowledgements.end()
      s.heal()
      m.mustRollBack()
    }
  },
  "merge/against-conf-change": {
    what: "a new member of the target ends the merge, also if CommitMerge was proposed before it was applied",
    options: { stores: 4 },
    plot: (s, { spares: [spare] }) => {
      const m = Merging.ofTwo(s)
      const peer = metapb.Peer.create({ id: s.newId(), storeId: spare.storeId, role: metapb.PeerRole.Learner })
      const decisions = m.freeze()
      const { region, store } = s.leader(m.targetId)
      const acknowledgements = s.wires.hold((message, _, to) => message.regionId === region.id && to === store)
      s.ask(store, region, change(addLearner(peer)))
      s.forMs(5)
      decisions.release()
      s.forMs(10)
      acknowledgements.release()
      m.mustRollBack()
    }
  },
  "merge/two-sources": {
    what: "of two regions that merge into the same neighbour at once, one does, and the other one can afterwards",
    plot: (s) => {
      s.splitInto("g", "t")
      for (const key of ["a", "m", "z"]) s.put(key, key)
      const leader = s.followers("m")[0]
      for (const key of ["a", "z"]) s.transferLeader(key, leader)
      const both = [new Merging(s, "a", "m"), new Merging(s, "z", "m")]
      const decisions = s.wires.hold(isOfType(Type.MsgCommitMerge))
      for (const m of both) m.orderUntil("it is frozen", () => s.stores.every((store) => m.isFrozenOn(store)))
      s.forMs(30)
      decisions.releaseTogether()
      s.until("one is rolled back", () => s.countOf("MergeRolledBack") > 0)
      s.assert(s.cluster.merges.committed === 1, `${s.cluster.merges.committed} merges were committed`)
      for (const m of both) m.complete()
      for (const m of both) m.mustHaveValues()
    }
  },
  "merge/into-each-other": {
    what: "two regions that merge into each other at once lose no key, and neither stays frozen",
    plot: (s) => {
      const m = Merging.ofTwo(s)
      m.order()
      new Merging(s, m.into, m.from).order()
      s.forMs(abortMs)
      m.mustHaveValues()
    }
  },
  "merge/replica-does-not-freeze": {
    what: "a merge is aborted if a replica does not confirm, and stays so when the confirmation arrives after all",
    plot: (s) => {
      const m = Merging.ofTwo(s)
      const slow = m.bystander
      const appends = s.wires.hold(isRaftOf(m.sourceId, slow))
      m.orderUntil("PrepareMerge is proposed", () => m.count("MergePrepared") > 0)
      s.until("the target aborts", () => m.count("MergeAborted") > 0)
      appends.release()
      m.mustRollBack()
      m.complete()
    }
  },
  "merge/no-rollback-on-a-timer": {
    what: "a source stays frozen as long as it does not know the end of its merge, which another store has committed",
    options: { store: keepLog },
    plot: (s) => {
      const m = Merging.ofTwo(s)
      const decisions = m.freeze()
      const { region, status, store } = s.leader(m.targetId)
      const { store: sourceLeader, region: frozen } = s.leader(m.sourceId)
      // The target's followers receive CommitMerge, but do not learn that it is committed. The source receives no
      // messages from the target leader's store either.
      s.wires.lose(
        ({ message, regionId }, from) =>
          from === store && (regionId !== region.id || (message?.commit ?? 0) > status.commitIndex)
      )
      // Drop vote requests, so that no follower can become the next leader and commit the entry.
      s.wires.lose((message, from, to) => message.regionId === region.id && isVote(message, from, to))
      decisions.release()
      s.until("one store has committed", () => m.count("MergeCommitted") === 1)
      s.wires.lose((message, _, to) => to === store && message.regionId === frozen.id)
      s.forMs(3 * abortMs)
      const answer = s.answerOf(s.askRead(sourceLeader, s.status(sourceLeader, frozen.id)!.region, m.from))
      s.assert(answer._tag !== "Read", `the source has answered ${show(answer)}`)
      s.wires.end()
      m.untilGone()
      m.mustHaveValues()
    }
  },
  "merge/target-replaced-everywhere": {
    what: "a source rolls back although no store has the peer of the target any more that could tell the end of the merge",
    options: { stores: 4 },
    plot: (s) => {
      const m = Merging.ofTwo(s)
      m.freeze().drop()
      const silence = s.wires.lose((message) => message.mergeTarget !== undefined)
      // Make the source lose its leader, because a leader could ask the target's peer on its own store without sending
      // a message.
      const { store: leader } = s.leader(m.sourceId)
      const votes = s.wires.lose((message) => message.regionId === m.sourceId)
      s.until("the source has no leader", () => s.leads(m.sourceId) === undefined)
      for (const store of [...s.membersOf(m.target).filter((one) => one !== leader), leader]) {
        s.removePeer(m.into, store)
        s.until("the peer is destroyed", () => s.status(store, m.targetId) === undefined)
        s.addCaughtUp(m.into, store)
      }
      silence.end()
      votes.end()
      m.mustRollBack()
    }
  },
  "merge/crash-at-every-step": {
    what: "one store or all lose power at each step of a merge and of an abort; it ends all the same, and no key is lost",
    plot: (s) => {
      let armed: StoreEvent["type"] | undefined
      s.onEvent((event, store) => {
        if (event.type !== armed) return
        armed = undefined
        const victims = s.rng.pick([[store], [s.rng.pick(s.stores)], s.stores])
        for (const one of victims) {
          if (s.rng.chance(0.5)) s.crashAtWrite(one)
          else s.world.after(s.rng.double(), undefined, () => s.kill(one))
        }
      })
      for (const step of [
        "MergePrepared",
        "MergeFrozen",
        "MergeCommitted",
        "MergeAborted",
        "MergeRolledBack"
      ] as const) {
        const m = Merging.ofTwo(s)
        const fails = step === "MergeAborted" || step === "MergeRolledBack"
        const confirmations = s.wires.lose(isOfType(Type.MsgMergeFrozenResponse), fails ? undefined : 0)
        armed = step
        m.orderUntil(step, () => armed === undefined)
        s.forMs(2 * electionMs)
        confirmations.end()
        for (const store of s.stores) store.disk.disarm()
        upAgain(s)
        for (const store of s.stores) s.untilRunning(store)
        m.complete()
        m.mustHaveValues()
      }
    }
  },
  "merge/power-loss-after-confirming": {
    what: "a replica that has confirmed its freeze is frozen after a power loss, although its source's log has no leader any more",
    plot: (s) => {
      const m = Merging.ofTwo(s)
      const victim = m.bystander
      const decisions = m.freeze()
      s.kill(victim)
      decisions.release()
      m.untilGone()
      s.start(victim)
      m.untilGone()
      s.untilReplicated(m.targetId)
      // Restart once more. A target that has applied the merge must not need its source again, whose log is deleted by
      // now.
      s.restart(victim)
      s.untilReplicated(m.targetId)
      s.holds(victim, m.from, m.from)
    }
  }
}
