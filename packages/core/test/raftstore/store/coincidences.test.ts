/** Guards that matter only when two events coincide. */
import { expect, test } from "bun:test"
import { eraftpb, raft_serverpb } from "@reefkv/wire"
import { Effect } from "effect"
import { markDamaged } from "../../../src/raftstore/peer/damage.ts"
import { put, startOneStore } from "../support/oneStore.ts"
import { runTest } from "../support/run.ts"
import { inLoop, peerOn, startThreeStores } from "../support/threeStores.ts"
import { bytes } from "../support/values.ts"

test("a write that arrives before an admin command in the same pass is before it in the log", () =>
  runTest(
    Effect.gen(function* () {
      const store = yield* startOneStore()
      expect(yield* store.write("k")).toBe("Written")
      const { id, regionEpoch } = store.region("k")
      const header = { regionId: id, epoch: regionEpoch!, peer: undefined, term: 0, deadlineMs: 0 }
      const next = store.router.region(id)!.lastIndex + 1
      let written: unknown
      store.router.write({ header, commands: [put("k", "new")] }, (answer) => (written = answer))
      store.router.admin({ header, command: { type: "consistencyCheck" } }, () => {})
      yield* store.until("the hash is ready", () => store.router.region(id)!.checked !== undefined)
      expect(written).toMatchObject({ _tag: "Written", index: next })
      expect(store.router.region(id)!.checked!.index).toBe(next + 1)
    })
  ))

test("a merge is aborted if the source's replica at the target's leader is damaged after it has confirmed its freeze", () =>
  runTest(
    Effect.gen(function* () {
      const { a, b, c, held, hold, release } = yield* startThreeStores()
      yield* a.admin("k", { type: "split", splitKeys: [bytes("m")] })
      yield* a.until("both halves have a leader", () => peerOn(a, "a").isLeader && peerOn(a, "z").isLeader)
      yield* a.admin("z", { type: "transferLeader", peer: peerOn(b, "z").meta })
      yield* a.until("B leads the target", () => peerOn(b, "z").isLeader)
      hold(({ extraMsg }) => extraMsg?.type === raft_serverpb.ExtraMessageType.MsgCommitMerge)
      expect((yield* a.admin("a", { type: "merge", target: a.region("z") }))._tag).toBe("AdminDone")
      yield* a.until("all replicas are frozen", () => held.length > 0)
      yield* inLoop(b, () => markDamaged(b.state, peerOn(b, "a"), "a corrupt page"))
      release()
      const outcomes = () => c.events.map(({ type }) => type).filter((type) => /^Merge(Committed|Aborted)$/.test(type))
      yield* a.until("the merge is decided", () => outcomes().length > 0)
      expect(outcomes()).toEqual(["MergeAborted"])
      expect(yield* b.write("z")).toBe("Written")
    })
  ))

test("the leadership is not transferred to a store that began to stop after the transfer was accepted", () =>
  runTest(
    Effect.gen(function* () {
      const { a, b, hold, release } = yield* startThreeStores()
      hold(({ fromPeer, regionId }) => fromPeer?.storeId === b.storeId && regionId !== 0)
      expect((yield* a.admin("k", { type: "transferLeader", peer: peerOn(b).meta }))._tag).toBe("AdminDone")
      yield* Effect.forkChild(b.prepareStop, { startImmediately: true })
      yield* a.until("A knows that B is stopping", () => a.state.isStopping(b.storeId))
      expect(peerOn(a).wantedTransfer).toBeDefined()
      release()
      yield* a.forMs(200)
      expect(a.events.filter(({ type }) => type === "LeaderTransferStarted")).toEqual([])
      expect(peerOn(a).isLeader).toBe(true)
    })
  ))

test("a store that is elected while it stops transfers that leadership too", () =>
  runTest(
    Effect.gen(function* () {
      const { a, b, held, hold, release } = yield* startThreeStores()
      // The stop of B lasts until it has transferred the right half.
      yield* a.admin("k", { type: "split", splitKeys: [bytes("m")] })
      yield* a.until("both halves have a leader", () => peerOn(a, "a").isLeader && peerOn(a, "z").isLeader)
      yield* a.admin("z", { type: "transferLeader", peer: peerOn(b, "z").meta })
      yield* a.until("B leads the right half", () => peerOn(b, "z").isLeader)
      const [left, right] = [a.region("a").id, a.region("z").id]
      const isTimeoutNow = (message?: eraftpb.Message) => message?.msgType === eraftpb.MessageType.MsgTimeoutNow
      hold(({ message }) => isTimeoutNow(message))
      yield* a.admin("a", { type: "transferLeader", peer: peerOn(b, "a").meta })
      yield* a.until("A asks B to campaign", () => held.some(({ regionId }) => regionId === left))
      const stop = yield* Effect.forkChild(b.prepareStop, { startImmediately: true })
      yield* a.until("B is handing over the right half", () => held.some(({ regionId }) => regionId === right))
      release()
      yield* a.until("B is ready to stop", () => stop.pollUnsafe() !== undefined)
      expect(b.events).toContainEqual(expect.objectContaining({ type: "LeaderElected", regionId: left }))
      expect(b.router.regions().map(({ role }) => role)).toEqual(["follower", "follower"])
    })
  ))
