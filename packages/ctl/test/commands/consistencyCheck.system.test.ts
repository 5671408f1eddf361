/** A value that differs on one store, with a valid checksum, is found by `consistency-check`. */
import { expect, test } from "bun:test"
import { Engine, WriteBatch } from "@reefkv/engine"
import { layerStoppedStore } from "@reefkv/node"
import {
  awaitCondition,
  awaitReplicated,
  leaderOf,
  startCluster,
  steadyLeaderFlags,
  storeRegions
} from "@reefkv/node/testing"
import { Effect } from "effect"
import { huntTest } from "../../../../scripts/sample.ts"
import { runAt } from "../support/runCtl.ts"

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

/** Writes the damage record of a replica whose hash has differed from that of a leader of 0.6. */
const haltAsOlderRelease = (directory: string, regionId: number) => {
  const key = Buffer.from(`region/${String(regionId).padStart(16, "0")}/damaged`)
  const record = Buffer.from("at index 9 the data of this replica has hash 0A1B, that of the leader 2C3D")
  return Engine.use((engine) => engine.write(new WriteBatch().put("raft", key, record), { sync: true })).pipe(
    Effect.provide(layerStoppedStore(directory)),
    Effect.runPromise
  )
}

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

huntTest(
  "replicas are equal, also after their leader has moved, until a value is changed on one store",
  async () => {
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
  },
  120_000
)

test("two replicas that 0.6 has halted are resumed, and then outvote the leader that differs", async () => {
  const storeFlags = { "raftstore.consistency-check-interval": "0ms" }
  await using cluster = await startCluster({ stores: 3, engine: "sqlite", storeFlags })
  const pd = cluster.scheduler.address
  await runAt(pd, "put", "city/delft", "Delft")
  await awaitReplicated(cluster.stores)
  const odd = cluster.stores[0]!
  const healthy = cluster.stores.slice(1)
  const [region] = await storeRegions(odd.statusAddress)
  for (const store of cluster.stores) await store.stop()
  await plant(odd.directory, "city/delft")
  expect(await runAt(pd, "unsafe", "resume-replicas", "--data-dir", odd.directory)).toEqual([
    "nothing was changed: no replica of this store was halted for differing from its leader"
  ])
  for (const store of healthy) {
    await haltAsOlderRelease(store.directory, region!.id)
    expect(String(await runAt(pd, "unsafe", "resume-replicas", "--data-dir", store.directory))).toStartWith("1 replica")
    await store.restart()
  }
  await leaderOf(healthy, region!.id)
  await odd.restart()
  await awaitCondition("the changed replica leads", async () => {
    await runAt(pd, "transfer-leader", String(region!.id), String(odd.storeId))
    return (await leaderOf(cluster.stores, region!.id)) === odd ? true : undefined
  })
  // On a busy machine the leadership can move again, so the note may name the leader or the majority.
  expect(String(await runAt(pd, "consistency-check"))).toMatch(
    new RegExp(`different {2}store ${odd.storeId} differs from the .*; it is halted`)
  )
  expect(await runAt(pd, "get", "city/delft")).toEqual(["Delft"])
}, 120_000)
