import { expect, test } from "bun:test"
import { metapb } from "@reefkv/wire"
import { Effect, Fiber, Stream } from "effect"
import { TestClock } from "effect/testing"
import { checkMerge } from "../../src/checkers/merge.ts"
import { DecisionWorld, words } from "../decisions.ts"
import {
  bytes,
  heartbeatOf,
  MemoryDisk,
  makePeer,
  makeRegion,
  makeStore,
  refusalOf,
  run,
  startScheduler,
  statsOf
} from "../support.ts"

const tikv = { version: "8.5.7", deployPath: "/bin" }
const tiflash = { ...tikv, labels: [{ key: "engine", value: "tiflash" }] }
const ours = { apiVersion: "V1" }
const earlyRelease = {}
const whole = makeRegion(10, "", "")

const clusterOf = Effect.fnUntraced(function* (first: Partial<metapb.Store>) {
  const disk = new MemoryDisk()
  const running = yield* startScheduler(disk)
  yield* running.service.bootstrap(makeStore(1, first), whole)
  return { ...running, disk }
})

test.each([
  [ours, tikv, "ReefKV"],
  [{ apiVersion: "DUAL" }, tikv, "ReefKV"],
  [earlyRelease, tikv, "ReefKV"],
  [tikv, ours, "TiKV"],
  [tikv, earlyRelease, "TiKV"]
])("a cluster of %j refuses the new store %j, also after a restart", (first, other, kind) =>
  run(
    Effect.gen(function* () {
      const { disk, stop } = yield* clusterOf(first)
      yield* stop
      const { service } = yield* startScheduler(disk)
      const { message } = yield* refusalOf(service.putStore(makeStore(2, other)))
      expect(message).toContain(`store 1 at store-1:20160 runs ${kind}`)
      yield* service.putStore(makeStore(3, first))
      expect((yield* service.getAllStores({ excludeTombstone: false })).map(({ id }) => id)).toEqual([1, 3])
    })
  )
)

test("tombstones and TiFlash do not decide the kind", () =>
  run(
    Effect.gen(function* () {
      const { service } = yield* clusterOf(tikv)
      yield* service.putStore(makeStore(2, tiflash))
      yield* service.removeStore(1, { force: true })
      yield* service.putStore(makeStore(3, ours))
      yield* service.putStore(makeStore(4, earlyRelease))
      expect((yield* refusalOf(service.putStore(makeStore(5, tikv)))).message).toContain("store 3 at")
    })
  ))

test("the members of a mixed cluster restart, even if the scheduler has lost their records", () =>
  run(
    Effect.gen(function* () {
      const { service } = yield* clusterOf(tikv)
      yield* service.putStore(makeStore(2, tikv))
      yield* service.putStore(makeStore(3, { run: metapb.StoreRun.create({ isProbe: true }) }))
      yield* service.putStore(makeStore(3, { run: metapb.StoreRun.create({ starts: 1 }) }))
      const peers = [...whole.peers, makePeer(104, 4)]
      yield* service.regionHeartbeat(heartbeatOf(makeRegion(10, "", "", { confVer: 2, peers })))
      yield* service.putStore(makeStore(4, tikv))
      yield* service.putStore(makeStore(2, tikv))
      expect(yield* service.getAllStores({ excludeTombstone: true })).toHaveLength(4)
    })
  ))

test("TiKV gets the ids for 2,048 regions at once", () =>
  run(
    Effect.gen(function* () {
      const { service } = yield* clusterOf(tikv)
      expect(yield* service.askBatchSplit(whole, 2_048)).toHaveLength(2_048)
      expect((yield* refusalOf(service.askBatchSplit(whole, 2_049))).message).toContain("between 1 and 2048")
    })
  ))

test("SplitRegions sends a store no more keys at once than an earlier release can split at", () =>
  run(
    Effect.gen(function* () {
      const { service } = yield* clusterOf(earlyRelease)
      yield* service.regionHeartbeat(heartbeatOf(whole))
      const steps = yield* Effect.forkChild(Stream.runCollect(Stream.take(service.operatorSteps(1), 1)))
      yield* Effect.forkChild(service.splitRegions(Array.from({ length: 3_000 }, (_, i) => bytes(`k${i}`))))
      yield* TestClock.adjust(3_000)
      expect((yield* Fiber.join(steps))[0]?.splitRegion?.keys).toHaveLength(1_000)
    })
  ))

test("TiKV's stores merge on request, and can restart and join afterwards", () =>
  run(
    Effect.gen(function* () {
      const { service } = yield* clusterOf(tikv)
      yield* service.storeHeartbeat(statsOf(1))
      yield* service.regionHeartbeat(heartbeatOf(makeRegion(20, "", "m", { version: 2 })))
      yield* service.regionHeartbeat(heartbeatOf(makeRegion(10, "m", "", { version: 2 })))
      const merge = yield* service.addOperator({ kind: "merge-region", regionId: 20, targetRegionId: 10 })
      expect(merge.state).toBe("running")
      for (const id of [1, 2]) yield* service.putStore(makeStore(id, tikv))
    })
  ))

test.each([
  [[tikv, tikv, tikv], 1, 1, "merge into region 2"],
  [[tikv, tikv, tikv], 0, 1, "region 1 has not reported its size"],
  [[tikv, tikv, tikv], 1, 0, "region 2 has not reported its size"],
  [[tikv, tikv, ours], 1, 1, "stores of another kind"]
])("the merge checker on TiKV's stores, case %#", (stores, sourceBytes, targetBytes, decision) => {
  const world = new DecisionWorld().stores(1, 2, 3)
  for (const [i, meta] of stores.entries()) {
    world.cluster.putStore({ ...world.cluster.store(i + 1), meta: makeStore(i + 1, meta) })
  }
  const source = world.region({ stores: [1, 2, 3], bytes: sourceBytes, more: { loadSeconds: 6 } })
  world.region({ stores: [1, 2, 3], bytes: targetBytes, more: { loadSeconds: 6 } })
  expect(words(checkMerge(world.view, source))).toContain(decision)
})
