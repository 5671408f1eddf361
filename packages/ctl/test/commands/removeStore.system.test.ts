/** `remove-store`, with real processes. */
import { expect, test } from "bun:test"
import { rmSync } from "node:fs"
import { awaitCondition, awaitReplicated, startCluster } from "@reefkv/node/testing"
import { huntTest } from "../../../../scripts/sample.ts"
import { runAt } from "../support/runCtl.ts"

const testTimeoutMs = 120_000

const awaitOutput = (text: string, pd: string, ...args: ReadonlyArray<string>) =>
  awaitCondition(`${args[0]} prints ${text}`, async () =>
    String(await runAt(pd, ...args)).includes(text) ? true : undefined
  )

huntTest(
  "a running store is removed and no longer ready, and the command can be repeated",
  async () => {
    await using cluster = await startCluster({ stores: 3, engine: "memory" })
    const pd = cluster.scheduler.address
    const { statusAddress, storeId } = await cluster.addStore()
    const removed = [`store ${storeId} is removed: stop its process, and delete its data directory`]
    expect(await runAt(pd, "remove-store", `${storeId}`)).toEqual(removed)
    expect(await runAt(pd, "remove-store", `${storeId}`)).toEqual(removed)
    await awaitOutput(
      `not ready: the scheduler rejects this store: store ${storeId} is a tombstone`,
      pd,
      "ready",
      statusAddress
    )
    await awaitOutput("All is well", pd, "status")
  },
  testTimeoutMs
)

huntTest(
  "a store that has lost its disk is replaced at the same address, with no fourth store",
  async () => {
    await using cluster = await startCluster({
      stores: 3,
      engine: "memory",
      schedulerFlags: { "schedule.store-disconnected": "1500ms" }
    })
    const pd = cluster.scheduler.address
    const [, second, third] = cluster.stores
    if (second === undefined || third === undefined) throw new Error("too few stores")
    const id = `${third.storeId}`
    await runAt(pd, "put", "greeting", "hello")
    await third.kill()
    await awaitOutput("Disconnected", pd, "store", id)
    expect(await runAt(pd, "remove-store", id)).toContain("--lost")
    expect(await runAt(pd, "remove-store", `${second.storeId}`, "--lost")).toContain("is alive")
    expect(await runAt(pd, "remove-store", id, "--lost")).toEqual([expect.stringContaining("is removed")])
    await cluster.addStore({ "server.addr": third.address, "server.status-addr": third.statusAddress })
    await awaitOutput("All is well", pd, "status")

    await second.kill()
    expect(await runAt(pd, "get", "greeting")).toEqual(["hello"])
    await cluster.stores.at(-1)?.kill()
    await awaitOutput("no quorum", pd, "status")
    await awaitOutput("Disconnected", pd, "store", `${second.storeId}`)
    expect(await runAt(pd, "remove-store", `${second.storeId}`, "--lost")).toContain("no quorum without store")
  },
  testTimeoutMs
)

test(
  "a store that has not joined a recovered scheduler is named by status, and is removed with --lost",
  async () => {
    await using cluster = await startCluster({ stores: 3, engine: "sqlite" })
    const { scheduler } = cluster
    const pd = scheduler.address
    const [first, second, third] = cluster.stores
    if (first === undefined || second === undefined || third === undefined) throw new Error("too few stores")
    await awaitReplicated(cluster.stores)
    await runAt(pd, "put", "greeting", "hello")
    const [, clusterId = ""] = await third.process.waitForLine(/of cluster (\d+)/)
    await Promise.all([scheduler, first, second, third].map((member) => member.kill()))
    rmSync(scheduler.directory, { recursive: true })
    await scheduler.restart({ "recovery.cluster-id": clusterId })
    await Promise.all([first.restart(), second.restart()])
    await cluster.addStore()
    await awaitOutput("store_id", pd, "--json", "regions")

    const id = `${third.storeId}`
    expect(await (await fetch(`http://${pd}/status`)).text()).toContain(`store ${id} has replicas, but has not joined`)
    expect(await runAt(pd, "remove-store", "999", "--lost")).toContain("not found")
    expect(await runAt(pd, "remove-store", id)).toContain("--lost")
    const removed = [expect.stringContaining("is removed")]
    expect(await runAt(pd, "remove-store", id, "--lost")).toEqual(removed)
    expect(await runAt(pd, "remove-store", id, "--lost")).toEqual(removed)
    await awaitOutput("All is well", pd, "status")
    await first.kill()
    expect(await runAt(pd, "get", "greeting")).toEqual(["hello"])
  },
  testTimeoutMs
)
