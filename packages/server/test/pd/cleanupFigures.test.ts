/** What a scheduler says about the cleanup that its cluster has left to do. */
import { expect, test } from "bun:test"
import { MemoryEngine } from "@reefkv/engine-memory"
import { makeScheduler } from "@reefkv/scheduler"
import { metapb } from "@reefkv/wire"
import { Effect } from "effect"
import { TestClock } from "effect/testing"
import { prometheusText } from "../../src/monitoring/prometheus.ts"
import { clusterFacts, clusterStatusJson } from "../../src/pd/http/clusterStatus.ts"
import { makeExpiryMetrics } from "../../src/pd/http/expiryMetrics.ts"

const reportOf = (unit) => ({
  gcKeys: unit,
  gcRegions: 2 * unit,
  rawExpiryRegions: 3 * unit,
  reclaimableBytes: 4 * unit,
  fileBytes: 5 * unit
})
const storeWith = (liveness, cleanup) => ({ store: metapb.Store.create({}), liveness, stats: { cleanup } })
const cleanupOf = (stores) =>
  Effect.gen(function* () {
    const facts = yield* clusterFacts(yield* makeScheduler({}))
    return clusterStatusJson({ ...facts, stores }).cleanup
  }).pipe(Effect.scoped, Effect.provide(MemoryEngine.layer()), Effect.runPromise)

test("the status sums the reports of the stores that are alive, and has no figures without a report", async () => {
  const ofEarlierRelease = storeWith("alive", undefined)
  const stores = [storeWith("alive", reportOf(1)), storeWith("alive", reportOf(10)), storeWith("down", reportOf(100))]
  expect(await cleanupOf([...stores, ofEarlierRelease])).toEqual({
    gc_keys: 11,
    gc_regions: 22,
    raw_expiry_regions: 33,
    reclaimable_bytes: 44,
    file_bytes: 55
  })
  expect(await cleanupOf([ofEarlierRelease])).toBeUndefined()
})

test("the gauge of expired rows has the last successful count, and no value before the first", () =>
  Effect.gen(function* () {
    const counts = [Effect.fail("unavailable"), Effect.succeed(7), Effect.fail("unavailable"), Effect.succeed(0)]
    const metrics = yield* makeExpiryMetrics(Effect.suspend(() => counts.shift()))
    const seen = []
    for (let scrape = 0; scrape < 7; scrape++) {
      seen.push(/^reefkv_expiry_pending_rows (.*)$/m.exec(prometheusText(yield* metrics))?.[1])
      yield* TestClock.adjust("30 seconds")
    }
    expect(seen).toEqual([undefined, undefined, "7", "7", "7", "7", "0"])
  }).pipe(Effect.scoped, Effect.provide(TestClock.layer()), Effect.runPromise))
