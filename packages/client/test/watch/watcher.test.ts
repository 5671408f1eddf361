/** A Watcher against stores that only note what they are asked. */
import { expect, test } from "bun:test"
import { type cdcpb, KEYSPACE_ID_NONE, makeKeyCodec, metapb } from "@reefkv/wire"
import { Effect } from "effect"
import type { Routing } from "../../src/routing/makeRouting.ts"
import { RegionCache } from "../../src/routing/RegionCache.ts"
import type { StoreConnection } from "../../src/store/Stores.ts"
import { Watcher } from "../../src/watch/Watcher.ts"

const regions = 20_000
const codec = makeKeyCodec("V1", "raw")
const boundAt = (i: number): Uint8Array =>
  i === 0 || i === regions ? new Uint8Array() : new TextEncoder().encode(String(i).padStart(6, "0"))

test("a range with very many known regions: each is registered once", () => {
  const cache = new RegionCache({
    codec,
    context: {
      apiVersion: 0,
      keyspace: { case: "keyspaceId", value: KEYSPACE_ID_NONE },
      keyspaceName: "",
      clusterId: 1n
    },
    regionsMax: regions
  })
  const peer = metapb.Peer.create({ id: 2, storeId: 1 })
  for (let i = 0; i < regions; i++) {
    const bounds = { startKey: boundAt(i), endKey: boundAt(i + 1) }
    const region = metapb.Region.create({
      id: i + 1,
      ...bounds,
      regionEpoch: { version: 1, confVer: 1 },
      peers: [peer]
    })
    cache.insert(region, peer)
  }
  const asked: Array<cdcpb.ChangeDataRequest> = []
  const connection: Pick<StoreConnection, "storeId" | "feed"> = {
    storeId: 1,
    feed: () => ({ write: (request) => asked.push(request) > 0, cancel: () => {} })
  }
  const routing = {
    pd: {},
    cache,
    codec,
    settings: { watchBytesMax: 1_000 },
    stores: { connected: () => connection }
  } as unknown as Routing
  const parts = { routing, monitor: { isSilent: () => false }, random: () => 0, clearLocks: () => Effect.void }
  const watcher = new Watcher(parts, { start: boundAt(0), end: boundAt(0) }, 5n)
  const registered = asked.filter(({ regionId }) => regionId !== 0)
  expect(registered.length).toBe(regions)
  expect(new Set(registered.map(({ regionId }) => regionId)).size).toBe(regions)
  watcher.close()
})
