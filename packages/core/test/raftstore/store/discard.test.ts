/** A request to discard a replica can arrive late, so the store checks that the replica is still unwanted. */
import { expect, test } from "bun:test"
import { Effect } from "effect"
import { answerOf, startOneStore } from "../support/oneStore.ts"
import { runTest } from "../support/run.ts"

test.each([
  ["another peer", { peerId: 999 }, "the store does not have that replica", false],
  ["another epoch", { epoch: { confVer: 99, version: 99 } }, "the region has changed", false],
  ["a voter with a leader", {}, "it still has a leader", true]
])("a request to discard %s is refused", (_, differences, reason, isTemporary) =>
  runTest(
    Effect.gen(function* () {
      const store = yield* startOneStore()
      expect(yield* store.write("a")).toBe("Written")
      const { id, peers, regionEpoch } = store.region("")
      const request = { type: "discard", regionId: id, peerId: peers[0].id, epoch: regionEpoch, ...differences }
      expect(yield* answerOf(store.router.recover(request))).toEqual({ _tag: "RecoveryRefused", reason, isTemporary })
      expect(yield* store.write("b")).toBe("Written")
    })
  )
)
