/** The lineage that a store writes in an unsafe recovery, and deletes with a replica: docs/internals/feed-history.md. */
import { expect, test } from "bun:test"
import { WriteBatch } from "@reefkv/engine"
import { eraftpb, metapb } from "@reefkv/wire"
import { Effect } from "effect"
import { lineageKey } from "../../../src/raftstore/disk/records.ts"
import { putTombstone } from "../../../src/raftstore/disk/tombstone.ts"
import { answerOf, localScheduler, type OneStore, startOneStore } from "../support/oneStore.ts"
import { runTest } from "../support/run.ts"

const historyOf = Effect.fnUntraced(function* (store: OneStore) {
  expect(yield* store.write("a")).toBe("Written")
  return store.router.history!(store.region("").id)!
})

test("a survivor that gets a new version proves its own writes, and the loss of later ones", () =>
  runTest(
    Effect.gen(function* () {
      const store = yield* startOneStore()
      const seen = (yield* historyOf(store)).position()!
      // A voter on a store that does not exist ends the quorum.
      const peer = metapb.Peer.create({ id: 901, storeId: 900 })
      yield* store.admin("", { type: "changePeers", changes: [{ changeType: eraftpb.ConfChangeType.AddNode, peer }] })
      const { id, regionEpoch } = store.region("")
      const next = { confVer: 40, version: 9 }
      const request = { type: "keepAlone", regionId: id, epoch: regionEpoch!, next, term: 0 } as const
      // The store refuses until it has not heard the other voter for some election timeouts.
      yield* store.forMs(2_000)
      expect(yield* answerOf(store.router.recover(request))).toMatchObject({ _tag: "Recovered" })
      yield* store.until("the survivor leads", () => store.router.region(id)?.role === "leader")
      const { judge } = yield* historyOf(store)
      expect([seen, { ...seen, index: seen.index + 100 }].map(judge)).toEqual(["kept", "lost"])
    })
  ))

test("an empty replacement reports the loss of the region that it replaces", () =>
  runTest(
    Effect.gen(function* () {
      const cluster = yield* localScheduler
      const seen = (yield* historyOf(yield* startOneStore({ cluster }))).position()!
      const store = yield* startOneStore({ cluster, seed: 2, address: "spare" })
      const peers = [metapb.Peer.create({ id: 501, storeId: store.storeId })]
      const region = metapb.Region.create({ id: 500, regionEpoch: { confVer: 1, version: 5 }, peers })
      yield* answerOf(store.router.recover({ type: "createEmpty", region }))
      yield* store.until("the replacement leads", () => store.router.region(500)?.role === "leader")
      expect((yield* historyOf(store)).judge(seen)).toBe("lost")
    })
  ))

test("a tombstone leaves no lineage behind", () =>
  runTest(
    Effect.gen(function* () {
      const { engine, region, write } = yield* startOneStore()
      yield* write("a")
      const key = lineageKey(region("").id)
      expect(engine.latest.get("raft", key)).toBeDefined()
      const batch = new WriteBatch()
      putTombstone(batch, { region: region(""), removedPeerId: 0 })
      yield* engine.write(batch, { sync: false })
      expect(engine.latest.get("raft", key)).toBeUndefined()
    })
  ))
