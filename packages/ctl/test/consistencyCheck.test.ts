/** A value that differs on one store, with a valid checksum, is found by `consistency-check`. */
import { expect, test } from "bun:test"
import { Engine, WriteBatch } from "@reefkv/engine"
import { layerStoppedStore } from "@reefkv/process"
import { awaitReplicated, leaderOf, startCluster, steadyLeaderFlags, storeRegions } from "@reefkv/process/testing"
import { Effect } from "effect"
import { runAt } from "./support/runCtl.ts"

const plant = (directory: string, key: string) =>
  Effect.gen(function* () {
    const engine = yield* Engine
    const [at, value] = [Buffer.from(key), engine.latest.get("raw", Buffer.from(key))]
    if (value === undefined) throw new Error(`the store has no ${key}`)
    const changed = Uint8Array.from(value)
    changed[0] = 0x21
    const batch = new WriteBatch()
    batch.put("raw", at, changed)
    yield* engine.write(batch, { sync: true })
  }).pipe(Effect.provide(layerStoppedStore(directory)), Effect.runPromise)

test("replicas are equal, until a value is changed on one store", async () => {
  await using cluster = await startCluster({ stores: 3, engine: "sqlite", storeFlags: steadyLeaderFlags })
  const pd = cluster.scheduler.address
  expect(await runAt(pd, "put", "city/delft", "Delft")).toEqual(["stored"])
  await awaitReplicated(cluster.stores)
  expect(await runAt(pd, "consistency-check")).toEqual(["1 region of 1: all replicas have the same data"])

  const [region] = await storeRegions(cluster.stores[0]!.statusAddress)
  const leader = await leaderOf(cluster.stores, region!.id)
  const other = cluster.stores.find((store) => store !== leader)!
  await other.stop()
  await plant(other.directory, "city/delft")
  await other.restart()
  await awaitReplicated(cluster.stores)
  const found = String(await runAt(pd, "consistency-check", String(region!.id)))
  expect(found).toMatch(/^REGION {2}RESULT/)
  expect(found).toContain(`different  store ${other.storeId} differs from the leader`)
}, 120_000)
