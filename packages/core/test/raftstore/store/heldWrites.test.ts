/**
 * A write that a store holds back for a round is neither in the mailbox nor in a peer's queue. `unit/gathering.test.ts`
 * tests when writes are held.
 */
import { expect, test } from "bun:test"
import { eraftpb, raft_serverpb } from "@reefkv/wire"
import { Effect, Fiber } from "effect"
import { gatheredWritesMin } from "../../../src/raftstore/state/Gathering.ts"
import { answerOf, put, startOneStore } from "../support/oneStore.ts"
import { runTest } from "../support/run.ts"

const entriesOfOtherLeader = raft_serverpb.RaftMessage.create({
  fromPeer: { id: 900, storeId: 900, role: 0, isWitness: false },
  message: eraftpb.Message.create({ msgType: eraftpb.MessageType.MsgAppend, entries: [eraftpb.Entry.create()] })
})

test("a held write is refused when the store stops", () =>
  runTest(
    Effect.gen(function* () {
      const store = yield* startOneStore()
      const { gathering } = store.state
      const { id, regionEpoch } = store.region("k")
      const header = { regionId: id, epoch: regionEpoch, peer: undefined, term: 0, deadlineMs: 0 }
      const write = store.router.writeEffect({ header, commands: [put("k")] })
      // The clock stands still, so no round times out.
      for (let round = 0; round < 10; round++) {
        yield* Effect.all(new Array(4 * gatheredWritesMin).fill(write), { concurrency: "unbounded" })
      }
      gathering.select([{ type: "raft", messages: [entriesOfOtherLeader] }], store.state.nowMs, false)
      const held = yield* Effect.forkChild(write, { startImmediately: true })
      while (!store.state.mailbox.isEmpty) yield* Effect.yieldNow
      expect(gathering.heldWrites).toBe(1)
      yield* store.stop
      expect(yield* answerOf(Fiber.join(held))).toEqual({ _tag: "ServerIsBusy", reason: "the store is stopping" })
    })
  ))
