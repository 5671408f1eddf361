/** A store whose disk has less free space than its reserve, with real processes. */
import { expect, test } from "bun:test"
import { connect } from "@reefkv/client"
import { awaitCondition } from "../src/testing/awaitCondition.ts"
import { awaitRefusal } from "../src/testing/awaitRefusal.ts"
import { leaderOf, regionsOf } from "../src/testing/observe.ts"
import { startCluster } from "../src/testing/TestCluster.ts"

/** More than any disk has. */
const reserve = { "raftstore.disk-reserve-size": "1000000GiB" }

test("a store with a full disk refuses writes, and its leaders move to a store with space", async () => {
  await using cluster = await startCluster({ stores: 3, engine: "sqlite" })
  const { scheduler, stores } = cluster
  await Promise.all(stores.map((store) => store.kill()))
  await Promise.all(stores.map((store) => store.restart(reserve)))
  await using kv = await connect(scheduler.address)
  const { id } = (await regionsOf(stores[0]!))[0]!
  const leader = await leaderOf(stores, id)
  await awaitRefusal("the disk is full", (options) => kv.put("key", "refused", options))
  const readiness = await fetch(`http://${leader.statusAddress}/ready`, { proxy: false })
  expect(await readiness.json()).toMatchObject({ ready: false, code: "disk-full" })

  const roomy = stores.find((store) => store !== leader)!
  await roomy.stop()
  await roomy.restart({ "raftstore.disk-reserve-size": "1MiB" })
  await awaitCondition("the store with space leads", async () =>
    (await leaderOf(stores, id)) === roomy ? true : undefined
  )
  await kv.put("key", "stored")
  expect(await kv.getString("key")).toBe("stored")
}, 120_000)

test("a full disk accepts raw and transactional deletes, and no new values", async () => {
  await using cluster = await startCluster({ stores: 1, engine: "sqlite", storeFlags: { "storage.api-version": "v2" } })
  await using kv = await connect(cluster.scheduler.address, { apiVersion: "V2" })
  const keys = ["a", "b", "c"]
  await kv.putMany(keys.map((key) => [key, "v"]))
  await kv.transaction((tx) => {
    for (const key of keys) tx.put(key, "v")
  })
  await cluster.stores[0]!.stop()
  await cluster.stores[0]!.restart(reserve)
  await awaitRefusal("the disk is full", (options) => kv.put("key", "refused", options))
  await awaitRefusal("the disk is full", (options) => kv.transaction((tx) => tx.put("key", "refused"), options))

  await kv.delete("a")
  await kv.deleteRange({ prefix: "b" })
  await kv.transaction((tx) => tx.delete("a"))
  await kv.transaction(async (tx) => {
    await tx.getForUpdate("b")
    tx.delete("b")
  })
  await kv.collectGarbage({ historyMs: 0 })
  expect(await kv.scan({}).toArray()).toHaveLength(1)
  expect(await kv.snapshot().scan({}).toArray()).toHaveLength(1)
}, 120_000)
