/** Replicas that vote in spite of damaged rows. The scenarios `two-damaged` cover their replacement. */
import { expect, test } from "bun:test"
import { damagedRange, damagedRow, WriteBatch } from "@reefkv/engine"
import { MemoryDisk, makeMemoryEngine } from "@reefkv/engine-memory"
import { eraftpb } from "@reefkv/wire"
import { Effect } from "effect"
import { putDamage, putRegionState, readDamage } from "../../../src/raftstore/disk/records.ts"
import { execute, markDamaged } from "../../../src/raftstore/peer/damage.ts"
import { localScheduler, type OneStore, put, startOneStore } from "../support/oneStore.ts"
import { runTest } from "../support/run.ts"
import { inLoop, peerOn, startThreeStores } from "../support/threeStores.ts"
import { bytes } from "../support/values.ts"

const { MsgReadIndexResp, MsgTimeoutNow } = eraftpb.MessageType

const damage = (store: OneStore) => store.router.onDamage(damagedRow("default", bytes("k")), store.region("k").id)

test("a leader that halts and then leads again applies no entry while its observers take it for the leader", () =>
  runTest(
    Effect.gen(function* () {
      const { a, b, held, hold, release } = yield* startThreeStores()
      const { id: regionId, regionEpoch: epoch } = a.region("k")
      // The change feed reads the rows of the written keys as long as the local peer is the leader.
      let isLeader = false
      const leadsAtApply: Array<boolean> = []
      a.router.observe({
        onRole: (_, role) => {
          isLeader = role.isLeader
        }
      })
      a.router.observeWrites({ onApply: () => leadsAtApply.push(isLeader), onWritten: () => {} })
      hold(({ message }) => (message?.entries.length ?? 0) > 0)
      a.router.write({ header: { regionId, epoch, term: 0, deadlineMs: 0 }, commands: [put("k")] }, () => {})
      yield* a.until("the entry is sent", () => held.length > 0)
      for (const store of [a, b]) damage(store)
      yield* a.until("both replicas halt", () => peerOn(a).isHalted && peerOn(b).isHalted)
      release()
      yield* a.until("the entry is applied", () => leadsAtApply.length > 0)
      expect(leadsAtApply).toEqual([false])
    })
  ))

test("an elected damaged replica offers no rows, snapshot or read index, and a second cause ends its voting", () =>
  runTest(
    Effect.gen(function* () {
      const { a, b, c, held, hold } = yield* startThreeStores()
      const roles: Array<boolean> = []
      b.router.observe({ onRole: (_, { isLeader }) => roles.push(isLeader) })
      // Only B can take over the leadership, and it cannot pass it on.
      hold(({ message, toPeer }) =>
        message?.msgType === MsgTimeoutNow ? toPeer?.storeId !== b.storeId : message?.msgType === MsgReadIndexResp
      )
      for (const store of [a, b]) damage(store)
      const peer = peerOn(b)
      yield* b.until("B has committed in its term", () => peer.isLeader && peer.appliedTerm === peer.raft.term)
      expect(roles).toEqual([false])
      expect(peer.storage.snapshot(peerOn(c).id)).toBe("temporarilyUnavailable")
      const { id: regionId, regionEpoch: epoch } = c.region("k")
      c.router.read({ header: { regionId, epoch, term: 0, deadlineMs: 0 }, keys: [], replicaRead: true }, () => {})
      for (let i = 0; i < 5; i++) yield* c.forMs(10)
      expect(held.filter(({ message }) => message?.msgType === MsgReadIndexResp)).toEqual([])
      yield* inLoop(b, () => markDamaged(b.state, peer, "lost entries"))
      expect(peer.isHalted).toBe(true)
    })
  ))

test("the child of a damaged replica is stored together with its damage record", () =>
  runTest(
    Effect.gen(function* () {
      const records: Array<string | undefined> = []
      const onEvent = ({ cause, regionId, type }, engine) => {
        if (type === "RegionCreated" && cause === "split")
          records.push(readDamage(engine.latest, regionId)?.slice(0, 6))
      }
      // The scheduler must not learn of the damage, or it would replace the replicas before the split.
      const scheduler = (real) => ({
        ...real,
        storeHeartbeat: (stats) => real.storeHeartbeat({ ...stats, damagedRegionsId: [] })
      })
      const { a, b, c } = yield* startThreeStores({ onEvent, scheduler })
      for (const store of [b, c]) damage(store)
      yield* a.until("both replicas vote", () => peerOn(a).isLeader && [b, c].every((one) => peerOn(one).voting))
      expect(yield* a.admin("k", { type: "split", splitKeys: [bytes("m")] })).toMatchObject({ _tag: "AdminDone" })
      yield* a.until("each store has a child", () => records.length === 3)
      expect(records.toSorted()).toEqual(["[rows]", "[rows]", undefined])
    })
  ))

test.each([
  ["[rows] a cause", false],
  ["a cause", true]
])("a start leaves the damage record '%s' if the replica is frozen: %p", (expected, isFrozen) =>
  runTest(
    Effect.gen(function* () {
      const [disk, cluster] = [new MemoryDisk(), yield* localScheduler]
      const first = yield* startOneStore({ disk, cluster })
      const region = first.region("k")
      yield* first.engine.sync
      yield* first.stop
      const [engine, batch] = [makeMemoryEngine({ disk }), new WriteBatch()]
      putDamage(batch, region.id, "[rows] a cause")
      const freeze = isFrozen ? { target: { ...region, id: 900 }, index: 7 } : undefined
      putRegionState(batch, { kind: "Normal", region, removedPeerId: 0, freeze })
      yield* engine.write(batch, { sync: true })
      let record = (): string | undefined => undefined
      const atCreation: Array<string | undefined> = []
      const onEvent = ({ type }, { latest }) => {
        record = () => readDamage(latest, region.id)
        if (type === "RegionCreated") atCreation.push(record())
      }
      yield* Effect.forkScoped(startOneStore({ disk, cluster, seed: 2, onEvent }))
      yield* first.until("the store has started", () => record() !== undefined, 1_000)
      yield* first.forMs(100)
      // A crash during the start must not find the replica without a record.
      expect([...atCreation, record()]).toEqual(["[rows] a cause", expected])
    })
  )
)

test("the child of a damaged replica counts as damaged without a restart", () =>
  runTest(
    Effect.gen(function* () {
      const scheduler = (real) => ({
        ...real,
        storeHeartbeat: (stats) => real.storeHeartbeat({ ...stats, damagedRegionsId: [] })
      })
      const { a, b, c } = yield* startThreeStores({ scheduler })
      for (const store of [b, c]) damage(store)
      yield* a.until("both replicas vote", () => peerOn(a).isLeader && [b, c].every((one) => peerOn(one).voting))
      yield* a.admin("k", { type: "split", splitKeys: [bytes("m")] })
      yield* a.until("each store has a child", () => [a, b, c].every(({ router }) => router.regions().length === 2))
      expect([a, b, c].map(({ state }) => state.damagedRegionIds.size)).toEqual([0, 2, 2])
    })
  ))

test("a replica that kept running with a mismatch that its engine does not list halts once it is spare", () =>
  runTest(
    Effect.gen(function* () {
      const { b } = yield* startThreeStores()
      const peer = peerOn(b)
      yield* inLoop(b, () => execute(b.state, peer, "keep running", damagedRow("default", bytes("k"))))
      yield* b.until("the replica halts", () => peer.isHalted, 300)
      expect(peer.haltKind).toBe("halt")
    })
  ))

test("an only copy reports a lost write at once, because the program may exit before the next pass", () =>
  runTest(
    Effect.gen(function* () {
      const store = yield* startOneStore()
      const error = damagedRange("default", { start: bytes("a"), end: bytes("z") }, "expected 9 rows, found 8")
      store.router.onDamage(error, store.region("k").id)
      expect(store.events.filter(({ type }) => type === "PeerDamaged")).toMatchObject([{ isServing: true }])
    })
  ))
