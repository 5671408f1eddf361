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

/** Forwards to the scheduler, but its list of regions names a follower as the leader. */
const withOldLeaders = (pd: string) =>
  Bun.serve({
    hostname: "127.0.0.1",
    port: 0,
    fetch: async ({ url }) => {
      const { pathname, search } = new URL(url)
      const answer = await fetch(`http://${pd}${pathname}${search}`)
      if (!pathname.endsWith("/regions")) return answer
      const list = await answer.json()
      for (const region of list.regions) region.leader = region.peers.find(({ id }) => id !== region.leader.id)
      return Response.json(list)
    }
  })

test("replicas are equal, also after their leader has moved, until a value is changed on one store", async () => {
  await using cluster = await startCluster({ stores: 3, engine: "sqlite", storeFlags: steadyLeaderFlags })
  const pd = cluster.scheduler.address
  expect(await runAt(pd, "put", "city/delft", "Delft")).toEqual(["stored"])
  await awaitReplicated(cluster.stores)
  expect(await runAt(pd, "consistency-check")).toEqual(["1 region of 1: all replicas have the same data"])
  await using outdated = withOldLeaders(pd)
  expect(await runAt(outdated.url.host, "consistency-check")).toEqual([
    "1 region of 1: all replicas have the same data"
  ])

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
