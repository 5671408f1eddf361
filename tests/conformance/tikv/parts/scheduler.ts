/** Three of TiKV's stores under ReefKV's scheduler. */
import { deepEqual, equal } from "node:assert/strict"
import { randomBytes } from "node:crypto"
import { collection, unchecked } from "reefkv"
import { numbers } from "../../../product/pairs/Feature.ts"
import { check, runPart, step } from "../checks.ts"
import { connectTo, ctl, startCluster } from "../clients.ts"
import { runFeatures } from "../features/sweep.ts"
import { until } from "../PdApi.ts"

const blobs = collection("blobs", { key: [Number], value: unchecked<string>() })
const values = numbers(100).map(() => randomBytes(20_000).toString("hex"))
/** Several periods of the calls that a store repeats each second. */
const idleMs = 5_000

await runPart(async () => {
  await using cluster = await startCluster({
    stores: 3,
    schedulerFlags: { "schedule.merge-schedule-limit": "0", "schedule.split-merge-interval": "1s" },
    storeSettings: {
      "coprocessor.region-split-size": "1MB",
      "coprocessor.region-max-size": "2MB",
      "raftstore.split-region-check-tick-interval": "1s"
    }
  })
  const { api } = cluster
  const logged = (pattern: RegExp) =>
    cluster.stores.flatMap((store) => store.log().filter((line) => pattern.test(line)))
  await check("three stores start, replicate and idle without an error in their logs", async () => {
    await Bun.sleep(idleMs)
    deepEqual(logged(/\[ERROR\]/).slice(0, 3), [])
  })
  await using db = await connectTo(cluster)
  await step("ctl splits a region, and moves a leader", async () => {
    await ctl(cluster, "split", "x", "y")
    await until("three regions", async () => (await api.regions()).length === 3)
    await api.awaitReplicas(3)
    await ctl(cluster, "config", "leader-schedule-limit", "0")
    const { id, leader, peers } = (await api.regions())[0]!
    const target = peers.find(({ store_id }) => store_id !== leader?.store_id)?.store_id
    await ctl(cluster, "transfer-leader", `${id}`, `${target}`)
    await until("the new leader", async () => (await api.regions())[0]?.leader?.store_id === target)
  })
  await check("ctl merges two regions", async () => {
    const [, source, target] = await api.regions()
    await ctl(cluster, "merge", `${source?.id}`, `${target?.id}`)
    equal((await api.regions()).length, 2)
  })
  await check("the scheduler merges small regions by itself", async () => {
    await ctl(cluster, "config", "merge-schedule-limit", "8")
    await until("one region", async () => (await api.regions()).length === 1)
    await ctl(cluster, "config", "merge-schedule-limit", "0")
  })
  await check("a store asks to split a region that has grown", async () => {
    const before = (await api.regions()).length
    await db.in(blobs).load(values.map((value, id) => [id, value]))
    await until("more regions", async () => (await api.regions()).length > before)
  })
  await check("a store and the scheduler restart", async () => {
    for (const server of [cluster.stores[0]!, cluster.pd]) {
      await server.kill()
      await server.start()
    }
    await api.awaitReplicas(3)
    equal(Bun.deepEquals(await db.in(blobs).list().values(), values), true)
  })
  const names = ["transactions", "lists", "watches", "jobs", "sql", "counters"]
  await check(names.join(", "), () => runFeatures(cluster, "ours", names))
  await check("no store has called a method that the scheduler lacks", () => {
    deepEqual(logged(/UNIMPLEMENTED/).slice(0, 3), [])
  })
})
