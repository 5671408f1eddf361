/** What a pass of the store's loop writes, and what it must not leave behind for the next one. */
import { expect, test } from "bun:test"
import { Effect } from "effect"
import { readStoredRun } from "../../../src/raftstore/disk/mark.ts"
import { gatherEntries } from "../../../src/raftstore/loop/gather.ts"
import { PeerApply } from "../../../src/raftstore/state/ApplyPass.ts"
import { startOneStore } from "../support/oneStore.ts"
import { runTest } from "../support/run.ts"
import { inLoop, peerOn } from "../support/threeStores.ts"

test("a disk probe does not overwrite the new mark that the same pass writes", () =>
  runTest(
    Effect.gen(function* () {
      const store = yield* startOneStore()
      const { run } = store.state.services
      let steps = 0
      yield* inLoop(store, () => {
        steps = run.next.steps
        run.isMarkDue = true
        store.state.isDiskProbeDue = true
      })
      yield* store.until("the mark is written", () => run.report.steps >= steps)
      expect(readStoredRun(store.raftLog).steps).toBeGreaterThanOrEqual(steps)
    })
  ))

test("a peer that has waited for a round joins one pass, and then waits no more", () =>
  runTest(
    Effect.gen(function* () {
      const store = yield* startOneStore()
      store.state.waitingPeers.add(peerOn(store))
      expect([gatherEntries(store.state, []).length, gatherEntries(store.state, []).length]).toEqual([1, 0])
    })
  ))

test("a pass that applies no entry keeps the applied index and term", () =>
  runTest(
    Effect.gen(function* () {
      const store = yield* startOneStore()
      expect(yield* store.write("k")).toBe("Written")
      const peer = peerOn(store)
      const { appliedIndex, appliedTerm } = new PeerApply(peer)
      expect([appliedIndex, appliedTerm]).toEqual([peer.raft.lastIndex, peer.raft.term])
    })
  ))
