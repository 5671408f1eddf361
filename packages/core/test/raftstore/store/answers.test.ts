/** A store that cannot commit: every request is answered once, and the answer says whether the request may still take effect. */
import { expect, test } from "bun:test"
import { eraftpb, raft_cmdpb } from "@reefkv/wire"
import { Effect } from "effect"
import type { StoreConfig } from "../../../src/raftstore/contract/StoreConfig.ts"
import { asker } from "../support/messages.ts"
import { put, startOneStore } from "../support/oneStore.ts"
import { runTest } from "../support/run.ts"
import { inLoop, peerOn, startThreeStores } from "../support/threeStores.ts"
import { bytes } from "../support/values.ts"

/** The leader of two voters, of which the other one never answers. */
const withoutQuorum = (config: Partial<StoreConfig> = {}) =>
  Effect.gen(function* () {
    const store = yield* startOneStore({ config })
    const added = raft_cmdpb.ChangePeerRequest.create({ changeType: eraftpb.ConfChangeType.AddNode, peer: asker })
    expect((yield* store.admin("k", { type: "changePeers", changes: [added] }))._tag).toBe("AdminDone")
    const { id, regionEpoch } = store.region("k")
    const answers: Array<string> = []
    const header = (inMs: number) => ({
      regionId: id,
      epoch: regionEpoch!,
      peer: undefined,
      term: 0,
      deadlineMs: inMs === 0 ? 0 : store.nowMs() + inMs
    })
    const answer = ({ _tag }: { readonly _tag: string }): void => void answers.push(_tag)
    return {
      store,
      answers,
      write: (inMs = 0) => store.router.write({ header: header(inMs), commands: [put("k")] }, answer),
      read: (inMs = 0) => store.router.read({ header: header(inMs), keys: [bytes("k")], replicaRead: false }, answer),
      compact: () => store.router.admin({ header: header(0), command: { type: "compactLog", index: 6 } }, answer)
    }
  })

test("a stop answers proposals with UndeterminedResult, and a waiting read and later requests with ServerIsBusy", () =>
  runTest(
    Effect.gen(function* () {
      const { store, answers, write, read, compact } = yield* withoutQuorum()
      write()
      compact()
      yield* store.forMs(1)
      read()
      yield* store.forMs(1)
      expect(answers).toEqual([])
      yield* store.stop
      expect(answers.sort()).toEqual(["ServerIsBusy", "UndeterminedResult", "UndeterminedResult"])
      write()
      read()
      expect(answers.slice(3)).toEqual(["ServerIsBusy", "ServerIsBusy"])
    })
  ))

test("a deadline before the proposal is DeadlineExceeded: nothing was done; after it the result is undetermined", () =>
  runTest(
    Effect.gen(function* () {
      const { store, answers, write, read } = yield* withoutQuorum()
      write(-1)
      yield* store.forMs(1)
      expect(answers).toEqual(["DeadlineExceeded"])
      write(40)
      read(40)
      yield* store.forMs(50)
      expect(answers.slice(1).sort()).toEqual(["DeadlineExceeded", "UndeterminedResult"])
    })
  ))

test("over the store's bound of bytes: ServerIsBusy, until earlier writes are answered", () =>
  runTest(
    Effect.gen(function* () {
      const { store, answers, write } = yield* withoutQuorum({ openWritesMaxBytes: 100 })
      // Each has between 41 and 50 bytes.
      for (let i = 0; i < 5; i++) write(50)
      expect(answers).toEqual(["ServerIsBusy", "ServerIsBusy", "ServerIsBusy"])
      yield* store.until("all are answered", () => answers.length === 5)
      write(50)
      yield* store.until("the last one is answered", () => answers.length === 6)
      expect(answers.slice(3)).toEqual(["UndeterminedResult", "UndeterminedResult", "UndeterminedResult"])
    })
  ))

test("over the mailbox's bound, and over a region's bound of proposals: ServerIsBusy, nothing done", () =>
  runTest(
    Effect.gen(function* () {
      const { store, answers, write } = yield* withoutQuorum({ mailboxMax: 8, proposalsMaxPerRegion: 4 })
      for (let i = 0; i < 20; i++) write(50)
      // A quarter of the mailbox is reserved for other stores.
      expect(answers).toEqual(Array.from({ length: 14 }, () => "ServerIsBusy"))
      yield* store.until("all are answered", () => answers.length === 20)
      expect(answers.filter((tag) => tag === "ServerIsBusy")).toHaveLength(16)
    })
  ))

test("a write is undetermined soon after its leader has stepped down, long before its deadline", () =>
  runTest(
    Effect.gen(function* () {
      const { store, answers, write } = yield* withoutQuorum()
      write(60_000)
      yield* store.until("the leader steps down", () => !peerOn(store).isLeader)
      expect(answers).toEqual([])
      yield* store.until("the write is answered", () => answers.length > 0, 300)
      expect(answers).toEqual(["UndeterminedResult"])
    })
  ))

test("a stop answers a write that waits for the end of a leader transfer", () =>
  runTest(
    Effect.gen(function* () {
      const { store, answers, write } = yield* withoutQuorum()
      const peer = peerOn(store)
      yield* inLoop(store, () => peer.raft.transferLeader(asker.id))
      write()
      yield* store.until("the write is held", () => peer.held?.length === 1)
      yield* store.stop
      expect(answers).toEqual(["ServerIsBusy"])
    })
  ))

test("a follower sends no client to a leader whose connections have closed", () =>
  runTest(
    Effect.gen(function* () {
      const { a, b, hold } = yield* startThreeStores()
      const ask = () => b.admin("k", { type: "compactLog", index: 6 })
      hold(() => true)
      expect(yield* ask()).toMatchObject({ _tag: "NotLeader", leader: { storeId: a.storeId } })
      b.router.onUnreachable(a.storeId, true)
      expect(yield* ask()).toEqual({ _tag: "NotLeader", regionId: b.region("k").id, leader: undefined })
    })
  ))
