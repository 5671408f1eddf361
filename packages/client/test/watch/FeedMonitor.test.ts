/** A feed is registered at store 1, which does not answer. Each test chooses whether store 2 leads the region. */
import { expect, test } from "bun:test"
import { GrpcCode } from "@reefkv/rpc"
import { KEYSPACE_ID_NONE, makeKeyCodec, metapb } from "@reefkv/wire"
import { Effect, FiberSet } from "effect"
import { TestClock } from "effect/testing"
import { RegionCache } from "../../src/routing/RegionCache.ts"
import { FeedMonitor } from "../../src/watch/FeedMonitor.ts"

const codec = makeKeyCodec("V1", "txn")
const context = { apiVersion: 0, keyspace: { case: "keyspaceId", value: KEYSPACE_ID_NONE }, clusterId: 1n }
const key = Uint8Array.of(1)
const peers = [1, 2].map((storeId) => metapb.Peer.create({ id: 10 + storeId, storeId }))

const afterOneSecond = Effect.fnUntraced(function* (reply) {
  const cache = new RegionCache({ codec, context, regionsMax: 1 })
  cache.insert(metapb.Region.create({ id: 1, regionEpoch: { version: 1, confVer: 1 }, peers }), peers[0])
  const seen = { hasRead: false, hasMoved: false }
  const silent = { storeId: 1, call: () => Effect.fail({ code: GrpcCode.unavailable }) }
  const read = Effect.sync(() => {
    seen.hasRead = true
    return reply
  })
  const monitor = new FeedMonitor({
    cache,
    codec,
    fork: yield* FiberSet.makeRuntime(),
    pd: { batchScanRegions: () => Effect.succeed([]) },
    runner: { nowMs: () => 0 },
    stores: { connected: (storeId) => (storeId === 1 ? silent : { storeId, call: () => read }) }
  })
  const move = () => {
    seen.hasMoved = true
  }
  monitor.add({ quietFeeds: () => [{ region: cache.locate(key), connection: silent, key, move }] })
  yield* TestClock.adjust(1_000)
  return seen
})

test.each([
  ["moves to a voter that serves a read", {}, true],
  ["stays if the other voter does not lead", { regionError: { notLeader: {} } }, false]
])("a feed at a silent store %s", async (_, reply, hasMoved) => {
  const seen = await afterOneSecond(reply).pipe(Effect.scoped, Effect.provide(TestClock.layer()), Effect.runPromise)
  expect(seen).toEqual({ hasRead: true, hasMoved })
})
