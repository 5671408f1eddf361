/** A region that is too large splits before it is sent to a learner, and gets its replicas even if it cannot split. */

import { expect, test } from "bun:test"
import type { EngineService } from "@reefkv/engine"
import { isLearner, metapb } from "@reefkv/wire"
import { Effect } from "effect"
import { seedOr } from "../../../../../scripts/testSeed.ts"
import { defaultStoreConfig, type StoreConfig } from "../../../src/raftstore/contract/StoreConfig.ts"
import { TransportError, type TransportService } from "../../../src/raftstore/contract/Transport.ts"
import type { Peer } from "../../../src/raftstore/state/Peer.ts"
import { RegionSize } from "../../../src/raftstore/state/regionSize.ts"
import {
  awaitsMeasurement,
  measureWaitMsMax,
  splitWaitMsMax,
  trustOrdinaryGuesses,
  waitsForSplit
} from "../../../src/raftstore/state/splitFirst.ts"
import { localSchedulerWith, type OneStore, startOneStore } from "../support/oneStore.ts"
import { runTest } from "../support/run.ts"

const regionMaxBytes = 3_000
const config: Partial<StoreConfig> = { regionMaxBytes, regionSplitBytes: 2_000, hibernateAfterTicks: 20 }
const manyRows = Array.from({ length: 10 }, (_, i) => [`k${i}`, "v".repeat(1_000)] as const)

/** One store gets the rows while the scheduler does not answer its requests for splits. Then two empty stores join. */
const grow = Effect.fnUntraced(function* (
  rows: ReadonlyArray<readonly [string, string]>,
  engine?: (engine: EngineService) => EngineService
) {
  const cluster = yield* localSchedulerWith({ config: { schedulers: [] } })
  const splits = { areAnswered: false }
  const answered: Effect.Effect<void> = Effect.suspend(() =>
    splits.areAnswered ? Effect.void : Effect.delay(answered, 100)
  )
  const stores: Array<OneStore> = []
  const routerOf = (id: number | undefined) => stores.find(({ storeId }) => storeId === id)?.router
  const transport: TransportService = {
    send: (to, messages) => routerOf(to)?.onRaftMessages(messages),
    sendSnapshot: (to, head, chunks) =>
      routerOf(to)!
        .onSnapshot(head, chunks)
        .pipe(Effect.mapError(({ reason }) => new TransportError({ reason: "rejected", message: reason })))
  }
  const start = (store: number) =>
    startOneStore({
      cluster,
      config,
      transport,
      engine,
      seed: seedOr(1) + store - 1,
      address: `store-${store}`,
      scheduler: (client) => ({
        ...client,
        askBatchSplit: (region, count) => Effect.andThen(answered, client.askBatchSplit(region, count))
      })
    })
  const first = yield* start(1)
  stores.push(first)
  for (const [key, value] of rows) yield* first.write(key, value)
  for (const store of [2, 3]) stores.push(yield* start(store))
  const regions = () => first.router.regions().map(({ region }) => region)
  const isComplete = () => regions().every(({ peers }) => peers.length === 3 && !peers.some(isLearner))
  const sentBytes = () => first.events.flatMap((event) => (event.type === "SnapshotSent" ? event.bytes : []))
  return { first, splits, regions, isComplete, sentBytes }
})

test("only the regions after the split are sent", () =>
  runTest(
    Effect.gen(function* () {
      const { first, isComplete, regions, sentBytes, splits } = yield* grow(manyRows)
      yield* first.until("a learner is added", () => first.region("k0").peers.some(isLearner))
      yield* first.forMs(2_000)
      expect(sentBytes()).toEqual([])
      splits.areAnswered = true
      yield* first.until("all regions have three voters", isComplete, splitWaitMsMax / 2)
      expect(regions().length).toBeGreaterThan(3)
      expect(Math.max(...sentBytes())).toBeLessThanOrEqual(regionMaxBytes)
    })
  ))

test("a voter does not wait for the split", () =>
  runTest(
    Effect.gen(function* () {
      const { first } = yield* grow(manyRows)
      yield* first.until("a learner is added", () => first.region("k0").peers.some(isLearner))
      const { id, peers } = first.region("k0")
      const { config, nowMs } = first.state
      const waiting = peers.filter((to) => waitsForSplit(first.state.peers.get(id)!, to.id, config, nowMs))
      expect(waiting).toEqual(peers.filter(isLearner))
    })
  ))

test("a region without a split key does not wait", () =>
  runTest(
    Effect.gen(function* () {
      const { first, isComplete, regions } = yield* grow([["k", "v".repeat(3 * regionMaxBytes)]])
      yield* first.until("the region has three voters", isComplete)
      expect(regions().length).toBe(1)
    })
  ))

test("if the split never happens, the idle region is sent whole after the maximum wait", () =>
  runTest(
    Effect.gen(function* () {
      const { first, isComplete, regions, sentBytes } = yield* grow(manyRows)
      yield* first.forMs(splitWaitMsMax - 1_000)
      expect(sentBytes()).toEqual([])
      yield* first.until("the region has three voters", isComplete, 10_000)
      expect(regions().length).toBe(1)
    })
  ))

/** An engine that cannot tell the size of a range, and guesses a large size that is still below the limit. */
const guessing = (engine: EngineService): EngineService => ({
  ...engine,
  approximateSize: () => ({ bytes: 2_500, keys: 1, isGuess: true })
})
const rowsFor = (pieces: number) =>
  Array.from({ length: 2 * pieces }, (_, i) => [`k${100 + i}`, "v".repeat(1_000)] as const)

test("a region that needs several batches of splits is not sent before the last, although its size is a guess", () =>
  runTest(
    Effect.gen(function* () {
      const { first, isComplete, regions, sentBytes, splits } = yield* grow(rowsFor(25), guessing)
      splits.areAnswered = true
      yield* first.until("all regions have three voters", isComplete, 5 * splitWaitMsMax)
      expect(regions().length).toBe(25)
      expect(Math.max(...sentBytes())).toBeLessThanOrEqual(regionMaxBytes)
    })
  ))

test("the pieces that a split check has measured get their share of its result, and are not scanned again", () =>
  runTest(
    Effect.gen(function* () {
      // The largest split that is not a full batch.
      const pieces = defaultStoreConfig.batchSplitLimit
      const { first, isComplete, regions, splits } = yield* grow(rowsFor(pieces), guessing)
      yield* first.until("the region is measured", () => first.state.peers.get(regions()[0]!.id)!.size.bytes > 10_000)
      splits.areAnswered = true
      yield* first.until("the region has split", () => regions().length === pieces)
      expect(first.router.regions().map(({ approximateBytes }) => approximateBytes)).toEqual(Array(pieces).fill(2_008))
      const checks = () => first.events.filter(({ type }) => type === "SplitChecked").length
      const before = checks()
      yield* first.until("all regions have three voters", isComplete, splitWaitMsMax / 2)
      expect(checks()).toBe(before)
    })
  ))

const voter = (id: number) => metapb.Peer.create({ id, storeId: id })
const learner = metapb.Peer.create({ id: 9, storeId: 9, role: metapb.PeerRole.Learner })
const limits = { ...defaultStoreConfig, ...config }
const guessedLeader = (voters: number) => {
  const peers = [...Array.from({ length: voters }, (_, i) => voter(i + 1)), learner]
  const size = RegionSize.estimate({ bytes: 1, keys: 1, isGuess: true })
  return { meta: voter(1), size, region: metapb.Region.create({ peers }) } as Peer
}

test("only the learner of a region with one voter waits for a guessed size to be measured", () => {
  const waits = [1, 2, 3].map((voters) => waitsForSplit(guessedLeader(voters), learner.id, limits, 0))
  expect(waits).toEqual([true, false, false])
})

test("after a slow measurement, the split has its whole time", () => {
  const leader = guessedLeader(1)
  const waitsAt = (nowMs: number) => waitsForSplit(leader, learner.id, limits, nowMs)
  expect([0, 2 * splitWaitMsMax].map(waitsAt)).toEqual([true, true])
  leader.size = RegionSize.estimate({ bytes: 2 * regionMaxBytes, keys: 2 })
  expect([3 * splitWaitMsMax - 1, 3 * splitWaitMsMax].map(waitsAt)).toEqual([true, false])
})

test("a region whose size is a guess again after each split is sent in the end", () => {
  const leader = guessedLeader(1)
  const waitsAt = (nowMs: number) => waitsForSplit(leader, learner.id, limits, nowMs)
  expect([0, measureWaitMsMax - 1, measureWaitMsMax].map(waitsAt)).toEqual([true, true, false])
})

test("a guessed size is measured early only while a learner waits for it", () => {
  const leader = guessedLeader(1)
  expect(awaitsMeasurement(leader)).toBe(false)
  waitsForSplit(leader, learner.id, limits, 0)
  expect(awaitsMeasurement(leader)).toBe(true)
  leader.size.isGuess = false
  expect(awaitsMeasurement(leader)).toBe(false)
})

test("a region that is too large again later has a new wait", () => {
  const leader = guessedLeader(3)
  const waitsWith = (bytes: number, nowMs: number) => {
    leader.size = RegionSize.estimate({ bytes, keys: 2 })
    return waitsForSplit(leader, learner.id, limits, nowMs)
  }
  const large = 2 * regionMaxBytes
  expect([waitsWith(large, 0), waitsWith(1, 1), waitsWith(large, measureWaitMsMax)]).toEqual([true, false, true])
})

test("a merged size is a guess if either part is", () => {
  const sizes = [false, true].map((isGuess) => RegionSize.estimate({ bytes: 1, keys: 1, isGuess }))
  expect(sizes.flatMap((a) => sizes.map((b) => RegionSize.sum(a, b).isGuess))).toEqual([false, true, true, true])
})

test("guesses are trusted only if their mean is the size of an ordinary region", () => {
  const afterStart = (guesses: Array<number>) => {
    const sizes = guesses.map((bytes) => RegionSize.estimate({ bytes, keys: 1, isGuess: true }))
    trustOrdinaryGuesses(sizes, limits)
    return sizes.map(({ isGuess }) => isGuess)
  }
  expect(afterStart([3_999, 1])).toEqual([false, false])
  expect(afterStart([4_000, 1])).toEqual([true, true])
})

test("the regions of a store with ordinary guesses are sent without a measurement", () =>
  runTest(
    Effect.gen(function* () {
      const approximateSize = () => ({ bytes: 1_500, keys: 1, isGuess: true })
      const { first, isComplete } = yield* grow([], (engine) => ({ ...engine, approximateSize }))
      yield* first.until("the region has three voters", isComplete)
      expect(first.events.filter(({ type }) => type === "SplitChecked")).toEqual([])
    })
  ))
