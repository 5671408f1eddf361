/** If the engine finds damaged data, the client gets RegionNotFound and the store is notified. */
import { expect, test } from "bun:test"
import { kvrpcpb } from "@reefkv/wire"
import { rawBatchGet } from "../src/raw/batchGet.ts"
import { rawCompareAndSwap } from "../src/raw/compareAndSwap.ts"
import { rawGet } from "../src/raw/get.ts"
import { rawScan } from "../src/raw/scan.ts"
import { bytes, makeWorld, putAll } from "./support/world.ts"

test("after damaged data the client gets a region error, so that it tries another store, and the store is notified", async () => {
  const world = await makeWorld({ scanSliceEntries: 2, apiVersion: "V1" })
  const { call } = world
  await putAll(
    world,
    ["a", "b", "c", "d", "e", "f", "g"].map((key) => [key, `value of ${key}`])
  )
  expect(world.disk.flipValue("default", bytes("f"), 3, 1)).toBe(true)
  const context = world.context()
  const key = bytes("f")
  const point = await call(rawGet, kvrpcpb.RawGetRequest.create({ context, key }))
  const swap = await call(
    rawCompareAndSwap,
    kvrpcpb.RawCASRequest.create({ context, key, value: key, previousValue: key })
  )
  const batch = await call(rawBatchGet, kvrpcpb.RawBatchGetRequest.create({ context, keys: [bytes("a"), key] }))
  // The damaged entry is in a later part of the scan, which is read from a snapshot.
  const scan = await call(rawScan, kvrpcpb.RawScanRequest.create({ context, startKey: bytes("a"), limit: 100 }))
  for (const { regionError } of [point, swap, batch, scan]) expect(regionError?.regionNotFound?.regionId).toBe(1)
  expect(batch.pairs).toEqual([])
  expect(scan.kvs).toEqual([])
  expect(world.router.damages.map(({ reason, cf }) => [reason, cf])).toEqual(
    Array.from({ length: 4 }, () => ["corrupt", "default"])
  )
  const keysOnly = kvrpcpb.RawScanRequest.create({ context, startKey: bytes("a"), limit: 100, keyOnly: true })
  expect((await call(rawScan, keysOnly)).kvs.length).toBe(7)
  await world.close()
})
