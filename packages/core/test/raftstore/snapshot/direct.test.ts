/** A large snapshot of a new range is written in place. However it ends early, none of its rows stays. */
import { expect, test } from "bun:test"
import { EngineError, type EngineService, WriteBatch } from "@reefkv/engine"
import { MemoryDisk, makeMemoryEngine } from "@reefkv/engine-memory"
import { epochOf, metapb, raft_serverpb } from "@reefkv/wire"
import { Deferred, Effect, Exit, Fiber, Stream } from "effect"
import { type Message, MessageType, makeMessage } from "../../../src/raft/message.ts"
import { toRaftMessage } from "../../../src/raftstore/codec/messageCodec.ts"
import {
  initialApplyState,
  putApplyState,
  putRegionState,
  readRegionState
} from "../../../src/raftstore/disk/records.ts"
import { destroyLater } from "../../../src/raftstore/peer/destroy.ts"
import { stagedChunksMax } from "../../../src/raftstore/peer/directSnapshot.ts"
import { generateSnapshot } from "../../../src/raftstore/workers/snapshot/generate.ts"
import { stagedRegionIds } from "../../../src/raftstore/workers/snapshot/stage.ts"
import { answerOf, localSchedulerWith, type OneStore, startOneStore } from "../support/oneStore.ts"
import { runTest } from "../support/run.ts"
import { inLoop } from "../support/threeStores.ts"
import { bytes } from "../support/values.ts"

const config = { snapshotChunkBytes: 100, scanSliceEntries: 10 }
const rows = 2 * stagedChunksMax
const everything = { start: bytes(""), end: bytes(""), limit: 1_000 }

const rowsOn = ({ engine }: OneStore): number => {
  let count = 0
  engine.latest.scan("default", everything, () => void count++)
  return count
}

/** Sends `store` a snapshot with one row per chunk. The stream pauses after half of the rows, until `rest` completes. */
const send = Effect.fnUntraced(function* (store: OneStore, id: number, index = 50) {
  const [from, to] = [99, store.storeId].map((storeId, i) => metapb.Peer.create({ id: id + 1 + i, storeId }))
  const bounds = { startKey: bytes("k"), endKey: bytes("l") }
  const region = metapb.Region.create({ id, ...bounds, regionEpoch: { confVer: 2, version: 2 }, peers: [from!, to!] })
  const source = makeMemoryEngine()
  const batch = new WriteBatch()
  putRegionState(batch, { kind: "Normal", region, removedPeerId: 0 })
  putApplyState(batch, id, { ...initialApplyState, appliedIndex: index })
  for (let i = 0; i < rows; i++) batch.put("default", bytes(`k${i}`), new Uint8Array(config.snapshotChunkBytes))
  yield* source.write(batch, { sync: false })
  const { chunks, snapshot } = yield* generateSnapshot(source, id, config)

  const messageOf = (fields: Pick<Message, "type"> & Partial<Message>) => {
    const message = makeMessage({ from: from!.id, to: to!.id, term: 9, ...fields })
    const envelope = { regionId: id, from: from!, to: to!, epoch: epochOf(region) }
    return raft_serverpb.RaftMessage.create({ ...toRaftMessage(envelope, message), ...bounds })
  }
  store.router.onRaftMessages([messageOf({ type: MessageType.heartbeat })])
  yield* store.until("the peer exists", () => store.state.peers.has(id))
  const rest = yield* Deferred.make<void, string>()
  let sent = 0
  const pausing = Stream.tap(chunks, () => (sent++ === rows / 2 ? Deferred.await(rest) : Effect.void))
  const head = messageOf({ type: MessageType.snapshot, snapshot })
  const receiving = yield* Effect.forkChild(store.router.onSnapshot(head, pausing))
  yield* store.until("the stream pauses or ends", () => sent > rows / 2 || receiving.pollUnsafe() !== undefined)
  const outcome = answerOf(
    Effect.match(Fiber.join(receiving), { onSuccess: () => "accepted", onFailure: ({ reason }) => reason })
  )
  const finish = Effect.andThen(Deferred.succeed(rest, undefined), outcome)
  return { region, rest, receiving, outcome, finish }
})

/** A store without regions that has received half of a snapshot of region 500. */
const halfReceived = Effect.gen(function* () {
  const cluster = yield* localSchedulerWith({ config: { schedulers: [], maxReplicas: 1 } })
  yield* startOneStore({ cluster })
  const options = { cluster, config, disk: new MemoryDisk(), address: "receiver" }
  const disk = { isFull: false }
  const noSpace = new EngineError({ reason: "disk-full", message: "no space" })
  const engine = (inner: EngineService): EngineService => ({
    ...inner,
    write: (batch, how) => Effect.suspend(() => (disk.isFull ? Effect.fail(noSpace) : inner.write(batch, how)))
  })
  const store = yield* startOneStore({ ...options, engine, seed: 2 })
  const transfer = yield* send(store, 500)
  expect([rowsOn(store), stagedRegionIds(store.engine.latest)]).toEqual([rows / 2, []])
  const destroy = () =>
    destroyLater(store.state, store.state.peers.get(500)!, "stale", { epoch: epochOf(transfer.region) })
  return { store, options, disk, destroy, ...transfer }
})

const isEmptied = (store: OneStore) =>
  store.until("the rows are deleted", () => rowsOn(store) + store.state.incoming.size + store.state.garbage.size === 0)

test("the region has no state until all rows are there, and a later snapshot of it is staged", () =>
  runTest(
    Effect.gen(function* () {
      const { finish, store } = yield* halfReceived
      expect(readRegionState(store.engine.latest, 500)).toBeUndefined()
      expect(yield* finish).toBe("accepted")
      yield* store.until("the region is published", () => store.state.regions.size === 1)
      expect([rowsOn(store), readRegionState(store.engine.latest, 500)?.kind]).toEqual([rows, "Normal"])
      yield* send(store, 500, 60)
      expect([rowsOn(store), stagedRegionIds(store.engine.latest)]).toEqual([rows, [500]])
    })
  ))

test("a broken stream leaves no row, and the next snapshot is accepted", () =>
  runTest(
    Effect.gen(function* () {
      const { outcome, rest, store } = yield* halfReceived
      yield* Deferred.done(rest, Exit.fail("reset"))
      expect(yield* outcome).toContain("the stream broke")
      yield* isEmptied(store)
      expect(yield* (yield* send(store, 500)).finish).toBe("accepted")
      expect(rowsOn(store)).toBe(rows)
    })
  ))

test("a snapshot that fills the disk does not stop the store, which deletes the rows once it can", () =>
  runTest(
    Effect.gen(function* () {
      const { disk, finish, store } = yield* halfReceived
      disk.isFull = true
      expect(yield* finish).toContain("no space")
      yield* store.forMs(2_000)
      expect(store.state.phase).toBe("running")
      disk.isFull = false
      yield* isEmptied(store)
    })
  ))

test("an interrupted receiver leaves no row", () =>
  runTest(
    Effect.gen(function* () {
      const { receiving, store } = yield* halfReceived
      yield* Fiber.interrupt(receiving)
      yield* isEmptied(store)
    })
  ))

test("the next start deletes the rows of an unfinished snapshot", () =>
  runTest(
    Effect.gen(function* () {
      const { options, store } = yield* halfReceived
      yield* store.engine.sync
      yield* answerOf(store.stop)
      let rowsAtStart = 0
      const restarted = yield* startOneStore({
        ...options,
        seed: 3,
        engine: (engine) => {
          engine.latest.scan("default", everything, () => void rowsAtStart++)
          return engine
        }
      })
      expect(rowsAtStart).toBe(rows / 2)
      yield* isEmptied(restarted)
    })
  ))

test("after its peer is destroyed, the range stays reserved until the stream has ended", () =>
  runTest(
    Effect.gen(function* () {
      const { destroy, finish, region, store } = yield* halfReceived
      yield* inLoop(store, destroy)
      yield* store.until("the peer is destroyed", () => store.state.incoming.stateOf(500) === "dropped")
      expect(yield* (yield* send(store, 600)).finish).toContain("overlaps a snapshot under way for region 500")
      const empty = { ...region, id: 700, peers: region.peers.slice(1) }
      expect(yield* answerOf(store.router.recover({ type: "createEmpty", region: empty }))).toMatchObject({
        _tag: "RecoveryRefused",
        isTemporary: true
      })
      expect(yield* finish).toContain("its peer was destroyed")
      yield* isEmptied(store)
    })
  ))

test("a peer that is destroyed just after Raft has accepted the snapshot leaves no row", () =>
  runTest(
    Effect.gen(function* () {
      const { destroy, finish, store } = yield* halfReceived
      const { incoming } = store.state
      const move = incoming.move.bind(incoming)
      incoming.move = (regionId, to) => {
        move(regionId, to)
        if (to.state === "staged") destroy()
      }
      expect(yield* finish).toBe("accepted")
      yield* isEmptied(store)
      expect(readRegionState(store.engine.latest, 500)?.kind).toBe("Tombstone")
    })
  ))

test("a row that was left in the range does not become a row of the region", () =>
  runTest(
    Effect.gen(function* () {
      const { receiving, store } = yield* halfReceived
      yield* Fiber.interrupt(receiving)
      yield* isEmptied(store)
      yield* store.engine.write(new WriteBatch().put("default", bytes("k-left"), bytes("v")), { sync: false })
      expect(yield* (yield* send(store, 500)).finish).toBe("accepted")
      expect(rowsOn(store)).toBe(rows)
    })
  ))
