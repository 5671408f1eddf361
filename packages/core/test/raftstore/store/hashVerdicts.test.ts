/** What one store does with the verdicts of other releases, and what its consistency checks cost. */
import { expect, test } from "bun:test"
import { WriteBatch } from "@reefkv/engine"
import { MemoryDisk, makeMemoryEngine } from "@reefkv/engine-memory"
import { EMPTY } from "@reefkv/wire"
import { Clock, Effect } from "effect"
import { TestClock } from "effect/testing"
import type { AdminCommand } from "../../../src/raftstore/codec/commandCodec.ts"
import { startCheckIfDue } from "../../../src/raftstore/command/consistency/periodic.ts"
import { verdictCommand } from "../../../src/raftstore/command/consistency/protocol.ts"
import { hashTimeShare, onReport } from "../../../src/raftstore/command/consistency/rounds.ts"
import { proposeAdmin } from "../../../src/raftstore/command/propose.ts"
import { commonFamilies } from "../../../src/raftstore/contract/DataFamily.ts"
import { putDamage, readDamage } from "../../../src/raftstore/disk/records.ts"
import { resumeHalted } from "../../../src/raftstore/disk/resumeHalted.ts"
import { ConsistencyChecks } from "../../../src/raftstore/state/ConsistencyChecks.ts"
import { HashRound } from "../../../src/raftstore/state/HashRound.ts"
import { hashMethod, hashRegion, runHashTask } from "../../../src/raftstore/workers/hashRegion.ts"
import { localScheduler, type OneStore, startOneStore } from "../support/oneStore.ts"
import { runTest } from "../support/run.ts"
import { startThreeStores } from "../support/threeStores.ts"
import { bytes, regionOf } from "../support/values.ts"

const peerOf = (store: OneStore) => store.state.peers.get(store.region("a").id)!
const inLoop = (store: OneStore, run: () => void) => {
  store.state.mailbox.put({ type: "result", run })
  return store.forMs(50)
}

/** Checks the region, and then applies a `verifyHash` entry with another hash. */
const afterVerdict = Effect.fnUntraced(function* (verdictAt: (index: number, hash: Uint8Array) => AdminCommand) {
  const store = yield* startOneStore()
  yield* store.admin("a", { type: "consistencyCheck" })
  const checked = () => store.state.checks.last(store.region("a").id)
  yield* store.until("the hash is ready", () => checked() !== undefined)
  const verdict = verdictAt(checked()!.index, bytes("other"))
  yield* inLoop(store, () => proposeAdmin(store.state, peerOf(store), verdict, store.nowMs() + 1_000, () => {}))
  return store
})
const typesOf = ({ events }: OneStore) =>
  events.map(({ type }) => type).filter((type) => type === "PeerDamaged" || type === "ReplicasDiffer")

test.each([
  ["no mark, as from a leader of 0.6", EMPTY],
  ["the mark of another hash method", bytes("majority of method 2")]
])("a verdict with %s is reported, and halts nothing", (_, context) =>
  runTest(
    Effect.gen(function* () {
      const store = yield* afterVerdict((index, hash) => ({ type: "verifyHash", index, hash, context }))
      expect(typesOf(store)).toEqual(["ReplicasDiffer"])
      expect(yield* store.write("a")).toBe("Written")
    })
  )
)

test("a replica that the region cannot spare is reported as damaged after a majority's verdict, and keeps voting", () =>
  runTest(
    Effect.gen(function* () {
      const store = yield* afterVerdict(verdictCommand)
      expect(typesOf(store)).toEqual(["PeerDamaged"])
      expect(yield* store.write("a")).toBe("Written")
    })
  ))

test.each([
  ["at index 9 the data of this replica has hash 0A1B, that of the leader 2C3D", true],
  ["at index 9 the data of this replica has hash 0A1B, but a majority of the voters has 2C3D", false],
  ["its Raft log is missing, and with it its votes", false]
])("a replica with the damage record '%s' can be resumed: %p", (record, isResumed) =>
  runTest(
    Effect.gen(function* () {
      const [disk, cluster] = [new MemoryDisk(), yield* localScheduler]
      const store = yield* startOneStore({ disk, cluster })
      const { id } = store.region("a")
      yield* store.engine.sync
      yield* store.stop
      const engine = makeMemoryEngine({ disk })
      const batch = new WriteBatch()
      putDamage(batch, id, record)
      yield* engine.write(batch, { sync: true })
      expect(yield* resumeHalted(engine)).toEqual(isResumed ? [id] : [])
      expect(readDamage(engine.latest, id)).toBe(isResumed ? undefined : record)
    })
  )
)

test("a region with one replica is not checked periodically", () =>
  runTest(
    Effect.gen(function* () {
      const store = yield* startOneStore({ config: { consistencyCheckIntervalMs: 10 } })
      yield* store.write("a")
      yield* store.forMs(200)
      expect(store.state.counters.regionsHashed).toBe(0)
    })
  ))

test("a slow hash delays the next periodic check, so that hashing stays within its share of the time", () =>
  runTest(
    Effect.gen(function* () {
      const store = yield* startOneStore({ config: { consistencyCheckIntervalMs: 10 } })
      const beforeMs = store.nowMs()
      yield* inLoop(store, () => onReport(store.state, peerOf(store), 99, 1, { hash: undefined, busyMs: 500 }))
      expect(store.state.checks.nextMs).toBeGreaterThanOrEqual(beforeMs + 500 / hashTimeShare)
    })
  ))

test("each store that shares regions with this one lengthens the pause, because it starts checks too", () =>
  runTest(
    Effect.gen(function* () {
      const store = yield* startOneStore({ config: { consistencyCheckIntervalMs: 10 } })
      const beforeMs = store.nowMs()
      yield* inLoop(store, () => {
        store.state.neighbours.onRegions(new Set([77, 78]), store.nowMs())
        onReport(store.state, peerOf(store), 99, 1, { hash: undefined, busyMs: 500 })
      })
      expect(store.state.checks.nextMs).toBeGreaterThanOrEqual(beforeMs + (3 * 500) / hashTimeShare)
    })
  ))

test("a verdict from before a split halts nothing, because the difference may be in the other region", () =>
  runTest(
    Effect.gen(function* () {
      const store = yield* startOneStore()
      yield* store.admin("a", { type: "consistencyCheck" })
      const checked = () => store.state.checks.last(store.region("a").id)
      yield* store.until("the hash is ready", () => checked() !== undefined)
      const [peer, verdict] = [peerOf(store), verdictCommand(checked()!.index, bytes("other"))]
      yield* store.admin("a", { type: "split", splitKeys: [bytes("m")] })
      yield* store.until("the region has split", () => store.state.peers.size === 2)
      yield* inLoop(store, () => proposeAdmin(store.state, peer, verdict, store.nowMs() + 1_000, () => {}))
      expect(store.state.checks.at(peer.regionId, verdict.index)?.hasMajority).toBe(true)
      expect(typesOf(store)).toEqual([])
    })
  ))

test("an unchanged region whose checks stay incomplete is tried three times, and again after a write", () => {
  const peers = [1, 2].map((id) => ({ id, storeId: id }))
  const peer = { id: 1, regionId: 7, isLeader: true, isInitialized: true, hibernating: true, lastWriteIndex: 5 }
  Object.assign(peer, { region: { ...regionOf(7, "", ""), peers }, hibernation: { asleep: true }, appliedIndex: 5 })
  const store = {
    config: { consistencyCheckIntervalMs: 10, electionTicks: 10, raftTickMs: 100 },
    checks: new ConsistencyChecks(),
    peers: new Map([[7, peer]]),
    neighbours: { runOf: () => ({ id: 1n, hashMethod, sinceMs: 0, heardMs: store.nowMs }) },
    incoming: { replacesData: () => false },
    hashesDue: [],
    send() {},
    nowMs: 0
  }
  const tickTenTimes = () => {
    for (let i = 0; i < 10; i++) {
      store.nowMs += 100
      startCheckIfDue(store)
      store.checks.rounds.clear()
    }
    return store.hashesDue.length
  }
  expect(tickTenTimes()).toBe(3)
  peer.lastWriteIndex++
  expect(tickTenTimes()).toBe(6)
})

test("a hash of large values is cut into slices by size, and is abandoned at its deadline or when it is unwanted", () =>
  runTest(
    Effect.gen(function* () {
      const engine = makeMemoryEngine()
      const batch = new WriteBatch()
      for (const key of ["c", "d", "e"]) batch.put("default", bytes(key), new Uint8Array(600_000))
      yield* engine.write(batch, { sync: false })
      const region = regionOf(7, "b", "y")
      const hashOf = (isWanted: () => boolean, deadlineMs?: number) =>
        Effect.map(
          runHashTask({ view: engine.latest, region, isWanted, deadlineMs }, 512, commonFamilies),
          ({ hash }) => hash
        )
      let slices = 0
      expect(yield* hashOf(() => ++slices > 0)).toEqual(yield* hashRegion(engine.latest, region, 1))
      expect(slices).toBe(commonFamilies.length + 1)
      expect(yield* hashOf(() => false)).toBeUndefined()
      const deadlineMs = Number((yield* Clock.Clock).monotonicTimeNanosUnsafe()) / 1e6 + 10
      expect(yield* hashOf(() => true, deadlineMs)).toBeDefined()
      yield* TestClock.adjust(10)
      expect(yield* hashOf(() => true, deadlineMs)).toBeUndefined()
    })
  ))

test("a verdict that waits for its commit is not proposed again at each tick", () =>
  runTest(
    Effect.gen(function* () {
      const { a, b, c, hold } = yield* startThreeStores()
      const { raft, region } = peerOf(a)
      const lastIndex = () => a.raftLog.group(region.id)!.lastIndex
      const before = lastIndex()
      const round = new HashRound(region, raft.commit, false, a.state.tick)
      for (const store of [a, b, c]) round.add(peerOf(store).id, bytes(store === c ? "other" : "hash"))
      hold(({ message }) => (message?.entries.length ?? 0) > 0)
      yield* inLoop(a, () => a.state.checks.rounds.set(region.id, round))
      for (let i = 0; i < 5; i++) yield* a.forMs(10)
      expect(lastIndex()).toBe(before + 1)
    })
  ))

test("a store keeps serving if the snapshot for a hash has to wait", () =>
  runTest(
    Effect.gen(function* () {
      const store = yield* startOneStore({ engine: (engine) => ({ ...engine, snapshot: Effect.never }) })
      yield* store.admin("a", { type: "consistencyCheck" })
      expect(yield* store.write("a")).toBe("Written")
      expect(typesOf(store)).toEqual([])
    })
  ))

test("a snapshot that has to wait briefly is still hashed", () =>
  runTest(
    Effect.gen(function* () {
      const store = yield* startOneStore({
        engine: (engine) => ({ ...engine, snapshot: Effect.andThen(Effect.sleep(5), engine.snapshot) })
      })
      yield* store.admin("a", { type: "consistencyCheck" })
      yield* store.forMs(100)
      expect(store.state.counters.regionsHashed).toBe(1)
    })
  ))

test("a hash whose snapshot comes too late ends its round, and leaves no snapshot open", () =>
  runTest(
    Effect.gen(function* () {
      let open = 0
      const counted = Effect.acquireRelease(
        Effect.sync(() => open++),
        () => Effect.sync(() => open--)
      )
      const store = yield* startOneStore({
        engine: (engine) => ({ ...engine, snapshot: Effect.andThen(Effect.delay(counted, 50), engine.snapshot) })
      })
      yield* store.admin("a", { type: "consistencyCheck" })
      yield* store.forMs(200)
      const check = store.state.checks.at(store.region("a").id, peerOf(store).appliedIndex)
      expect({ open, busyMs: check?.busyMs }).toEqual({ open: 0, busyMs: 0 })
    })
  ))
