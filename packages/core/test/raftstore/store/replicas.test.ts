/** What the replicas of a region do about a peer that is silent, or whose log or data differs from the leader's. */
import { expect, test } from "bun:test"
import { WriteBatch } from "@reefkv/engine"
import { eraftpb, raft_cmdpb, raft_serverpb } from "@reefkv/wire"
import { Effect } from "effect"
import { runTest } from "../support/run.ts"
import { peerOn, startThreeStores } from "../support/threeStores.ts"
import { bytes } from "../support/values.ts"

test("a merge whose probe has timed out is refused once, and a later merge request succeeds", () =>
  runTest(
    Effect.gen(function* () {
      const { a, c, held, hold, release } = yield* startThreeStores()
      const count = (wanted: string) => a.events.filter(({ type }) => type === wanted).length
      yield* a.admin("k", { type: "split", splitKeys: [bytes("m")] })
      yield* a.until("both halves have a leader", () => peerOn(a, "a").isLeader && peerOn(a, "z").isLeader)
      hold(({ mergeTarget, toPeer }) => mergeTarget !== undefined && toPeer?.storeId === c.storeId)
      expect(yield* a.admin("a", { type: "merge", target: a.region("z") })).toMatchObject({ _tag: "AdminDone" })
      yield* a.until("the probe times out", () => count("MergeRefused") > 0)
      held.length = 0
      release()
      expect(yield* a.admin("a", { type: "merge", target: a.region("z") })).toMatchObject({ _tag: "AdminDone" })
      yield* a.until("the regions are merged", () => count("MergeCommitted") > 0)
      expect(count("MergeRefused")).toBe(1)
    })
  ))

test("a replica halts if its leader sends another entry for an index that it has committed", () =>
  runTest(
    Effect.gen(function* () {
      const { a, b } = yield* startThreeStores()
      expect(yield* a.write("k")).toBe("Written")
      const { commitIndex: index, region, term } = a.router.regions()[0]!
      yield* b.until("B has committed the write", () => peerOn(b).raft.commit >= index)
      const [fromPeer, toPeer] = [peerOn(a).meta, peerOn(b).meta]
      const message = eraftpb.Message.create({
        msgType: eraftpb.MessageType.MsgAppend,
        from: fromPeer.id,
        to: toPeer.id,
        term: term + 1,
        index: index - 1,
        logTerm: term,
        entries: [eraftpb.Entry.create({ index, term: term + 1 })]
      })
      const { id: regionId, regionEpoch } = region
      b.router.onRaftMessages([raft_serverpb.RaftMessage.create({ regionId, regionEpoch, fromPeer, toPeer, message })])
      yield* b.until("B has halted", () => peerOn(b).damaged !== undefined)
      expect(b.router.region(regionId)?.damage).toStartWith("it has committed other entries than its leader")
    })
  ))

test("a voter whose log ends where the leader's was truncated counts as healthy in a membership change", () =>
  runTest(
    Effect.gen(function* () {
      const { a, b, c, hold } = yield* startThreeStores()
      expect(yield* a.write("k")).toBe("Written")
      const index = peerOn(a).raft.lastIndex
      hold(({ message, toPeer }) => toPeer?.storeId === b.storeId && (message?.entries.length ?? 0) > 0)
      expect(yield* a.write("k")).toBe("Written")
      expect((yield* a.admin("k", { type: "compactLog", index }))._tag).toBe("AdminDone")
      const { matchIndex } = a.router.progress(a.region("k").id).find(({ storeId }) => storeId === b.storeId)!
      expect([matchIndex, peerOn(a).storage.applyState.truncatedIndex]).toEqual([index, index])
      const changeType = eraftpb.ConfChangeType.RemoveNode
      const changes = [raft_cmdpb.ChangePeerRequest.create({ changeType, peer: peerOn(c).meta })]
      expect((yield* a.admin("k", { type: "changePeers", changes }))._tag).toBe("AdminDone")
    })
  ))

test("a consistency check that finds a difference is incomplete if its verdict is not committed", () =>
  runTest(
    Effect.gen(function* () {
      const { a, c, hold } = yield* startThreeStores()
      const batch = new WriteBatch()
      batch.put("default", bytes("k"), bytes("only on C"))
      yield* c.engine.write(batch, { sync: true })
      const hashIndex = peerOn(a).raft.lastIndex + 1
      hold(({ message }) => message?.entries.some(({ index }) => index > hashIndex) === true)
      expect((yield* a.admin("k", { type: "consistencyCheck" }))._tag).toBe("AdminDone")
      yield* a.until("the verdict is proposed", () => peerOn(a).raft.lastIndex > hashIndex)
      // Ageing the round is much cheaper than running the cluster for minutes.
      a.state.checks.rounds.get(a.region("k").id)!.sinceTick -= 1_000_000
      yield* a.until("the round has timed out", () => a.state.checks.rounds.size === 0)
      expect(a.state.counters).toMatchObject({ consistencyChecks: 0, consistencyChecksIncomplete: 1 })
    })
  ))

test("a snapshot passes its sender's range deletions to the receiver's observers", () =>
  runTest(
    Effect.gen(function* () {
      const { a, c, held, hold, release } = yield* startThreeStores()
      const deleted = { start: bytes("d"), end: bytes("e"), ts: 30n }
      const received: Array<unknown> = []
      a.router.observe({ deletedRangeIn: () => deleted })
      c.router.observe({ onDeletedRange: (range) => void received.push(range) })
      hold(({ toPeer }) => toPeer?.storeId === c.storeId)
      for (const key of ["k", "l", "m"]) yield* a.write(key)
      yield* a.admin("k", { type: "compactLog", index: peerOn(a).appliedIndex - 1 })
      held.length = 0
      release()
      yield* c.until("C has caught up", () => c.engine.latest.get("default", bytes("m")) !== undefined)
      expect(received).toEqual([deleted])
    })
  ))

test("a leader reports the store whose voter does not keep up", () =>
  runTest(
    Effect.gen(function* () {
      // Longer ticks make the seconds until the verdict cheaper.
      const { a, c, hold } = yield* startThreeStores({ config: { raftTickMs: 100 } })
      const lagging = () => a.router.health!().links.filter(({ laggingRegions }) => laggingRegions > 0)
      hold(({ message, toPeer }) => toPeer?.storeId === c.storeId && (message?.entries.length ?? 0) > 0)
      expect(yield* a.write("k")).toBe("Written")
      expect(lagging()).toEqual([])
      yield* a.forMs(3_000)
      yield* a.until("a voter lags", () => lagging().length > 0)
      expect(lagging()).toMatchObject([{ storeId: c.storeId, laggingRegions: 1 }])
    })
  ))
