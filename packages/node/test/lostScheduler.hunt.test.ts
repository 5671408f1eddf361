/** The chapter "Recover from the loss of all schedulers" of docs/guide/recovery.md, with real processes. */
import { expect, test } from "bun:test"
import { rmSync } from "node:fs"
import { connect } from "@reefkv/client"
import { awaitCondition } from "../src/testing/awaitCondition.ts"
import { storeRegions } from "../src/testing/httpStatus.ts"
import { awaitReplicated } from "../src/testing/observe.ts"
import { startCluster } from "../src/testing/TestCluster.ts"

test("a scheduler without its data directory takes over the stores of its cluster", async () => {
  await using cluster = await startCluster({ stores: 2, engine: "sqlite", storeFlags: { "storage.api-version": "v1" } })
  const { scheduler, stores } = cluster
  const third = await cluster.addStore({ "storage.engine": "rocksdb" })
  await awaitReplicated(stores)
  {
    await using kv = await connect(scheduler.address, { apiVersion: "V1" })
    await kv.transaction((tx) => tx.put("greeting", "hello"))
  }
  const [, clusterId = ""] = await third.process.waitForLine(/of cluster (\d+)/)
  const oldIds = (await storeRegions(third.statusAddress)).map(({ id }) => id)

  await Promise.all([scheduler, ...stores].map((member) => member.kill()))
  rmSync(scheduler.directory, { recursive: true })
  await scheduler.restart({ "recovery.cluster-id": clusterId })
  // The data directory is now that of the cluster, so the key is needed only once.
  await scheduler.kill()
  await scheduler.restart({ "recovery.cluster-id": undefined })
  await Promise.all(stores.map((store) => store.restart()))

  await using kv = await connect(scheduler.address, { apiVersion: "V1" })
  expect(await kv.transaction((tx) => tx.getString("greeting"))).toBe("hello")
  await kv.transaction((tx) => tx.put("greeting", "again"))
  expect(await kv.transaction((tx) => tx.getString("greeting"))).toBe("again")

  // The new scheduler cannot know whether a program is in charge of GC, so it deletes nothing and says why.
  const historyKept = await awaitCondition("the status says that old versions are kept", async () => {
    const { problems } = await (await fetch(`http://${scheduler.address}/status`)).json()
    return problems.find(({ kind }) => kind === "history-kept")
  })
  expect(historyKept.text).toContain("its schedulers were lost")

  const fourth = await cluster.addStore()
  expect(fourth.storeId).toBeGreaterThan(Math.max(third.storeId, ...oldIds))
  const removal = await fetch(`http://${scheduler.address}/pd/api/v1/store/${third.storeId}`, { method: "DELETE" })
  expect(removal.status).toBe(200)
  await awaitCondition("the replicas have moved to the new store", async () => {
    const [left, moved] = await Promise.all([third, fourth].map((store) => storeRegions(store.statusAddress)))
    return left?.length === 0 && moved?.length === oldIds.length ? true : undefined
  })
}, 120_000)
