/** Two of three stores are lost for good, under load. Every acknowledged write of the third one is there afterwards. */
import { expect, test } from "bun:test"
import { rmSync } from "node:fs"
import { connect } from "@reefkv/client"
import { awaitCondition, awaitReplicated, startCluster, storeRegions } from "@reefkv/node/testing"
import { huntTest } from "../../../../scripts/sample.ts"
import { jsonAt, runAt } from "../support/runCtl.ts"

interface Plan {
  readonly kept: ReadonlyArray<{ readonly regionId: number; readonly storeId: number }>
  readonly lost: ReadonlyArray<unknown>
}

const value = (key: string) => `value of ${key}`

huntTest(
  "a cluster goes on from one of three stores",
  async () => {
    await using cluster = await startCluster({
      stores: 3,
      engine: "sqlite",
      schedulerFlags: { "schedule.store-disconnected": "1500ms" }
    })
    const pd = cluster.scheduler.address
    const json = <A>(...args: ReadonlyArray<string>) => jsonAt<A>(pd, ...args)
    const [survivor, ...others] = cluster.stores
    if (survivor === undefined) throw new Error("no store")
    const lostIds = others.map(({ storeId }) => String(storeId))
    expect(await runAt(pd, "split", "key/1", "key/2")).toHaveLength(1)

    const kv = await connect(pd)
    const early = Array.from({ length: 60 }, (_, i) => `key/${i % 4}/${i}`)
    await kv.putMany(early.map((key) => [key, value(key)] as const))
    await awaitReplicated(cluster.stores)
    expect(String(await runAt(pd, "unsafe", "remove-failed-stores", ...lostIds, "--accept-loss"))).toContain("is alive")

    // The stores are killed while writes are under way.
    const acknowledged = new Set(early)
    let isWriting = true
    const writers = Array.from({ length: 4 }, async (_, writer) => {
      for (let i = 0; isWriting; i++) {
        const key = `key/${writer}/late/${i}`
        await kv.put(key, value(key)).then(
          () => acknowledged.add(key),
          () => {}
        )
      }
    })
    await awaitCondition("writes under load", () => (acknowledged.size > early.length + 40 ? true : undefined))
    await Promise.all(others.map((store) => store.kill()))
    isWriting = false
    await awaitCondition("the scheduler misses the stores", async () => {
      const stores = await json<ReadonlyArray<{ store: { state_name: string } }>>("stores")
      return stores.filter(({ store }) => store.state_name === "Disconnected").length === 2 ? true : undefined
    })
    const isSurvivor = ["--store", String(survivor.storeId)]
    const regionIds = (await storeRegions(survivor.statusAddress)).map(({ id }) => id)
    const logs = await Promise.all(
      regionIds.map((id) =>
        json<ReadonlyArray<{ text: string }>>("raft", "log", String(id), ...isSurvivor, "--last", "1000")
      )
    )
    const logged = logs.flat().flatMap(({ text }) => [...text.matchAll(/put (\S+) /g)].map(([, key = ""]) => key))
    const kept = [...new Set([...early, ...logged])].filter((key) => acknowledged.has(key))
    expect(kept.length).toBeGreaterThan(early.length)

    const plan = await json<Plan>("unsafe", "remove-failed-stores", ...lostIds, "--dry-run")
    expect(plan.kept.map(({ regionId }) => regionId).sort()).toEqual([...regionIds].sort())
    expect(plan.kept.every(({ storeId }) => storeId === survivor.storeId)).toBe(true)
    expect(plan.lost).toEqual([])
    const refusal = String(await runAt(pd, "unsafe", "remove-failed-stores", ...lostIds))
    expect(refusal).toContain("nothing was changed")

    const done = String(await runAt(pd, "unsafe", "remove-failed-stores", ...lostIds, "--accept-loss"))
    expect(done).toContain(`${regionIds.length} regions recovered`)
    await Promise.all(writers)
    const values = await Promise.all(kept.map((key) => kv.get(key)))
    expect(values.map((one) => (one === undefined ? undefined : Buffer.from(one).toString()))).toEqual(kept.map(value))
    await kv.put("key/after", "again")

    // A new store gets copies.
    const added = await cluster.addStore()
    await awaitCondition("replicas on the new store", async () =>
      (await storeRegions(added.statusAddress)).length === regionIds.length ? true : undefined
    )
    await kv.close()
  },
  120_000
)

test("keys without any replica are named, and get an empty region only on request", async () => {
  await using cluster = await startCluster({
    stores: 1,
    engine: "memory",
    schedulerFlags: { "schedule.store-disconnected": "1500ms", "schedule.max-replicas": "1" }
  })
  const pd = cluster.scheduler.address
  const [first] = cluster.stores
  if (first === undefined) throw new Error("no store")
  await cluster.addStore()
  await runAt(pd, "put", "a", "1")
  await first.kill()
  await awaitCondition("the scheduler misses the store", async () =>
    String(await runAt(pd, "store", String(first.storeId))).includes("Disconnected") ? true : undefined
  )
  const remove = async (...flags: ReadonlyArray<string>) =>
    String(await runAt(pd, "unsafe", "remove-failed-stores", String(first.storeId), ...flags))
  expect(await remove("--dry-run")).toMatch(/No replica is left of 1 region\b.*\n.*\n +\d+ +-∞ +\+∞/)
  expect(await remove("--accept-loss")).toContain("0 regions recovered.\nNo replica is left of these keys")
  expect(await remove("--accept-loss", "--create-empty")).toContain("1 recreated without data")
  expect(await runAt(pd, "get", "a")).toBe("CtlError: there is no value for a")
  expect(await runAt(pd, "put", "a", "2")).toEqual(["stored"])
}, 120_000)

test("a cluster goes on after the loss of its scheduler and two stores, and refuses a lost store that returns", async () => {
  await using cluster = await startCluster({ stores: 3, engine: "sqlite" })
  const { scheduler } = cluster
  const pd = scheduler.address
  const [survivor, second, third] = cluster.stores
  if (survivor === undefined || second === undefined || third === undefined) throw new Error("too few stores")
  await runAt(pd, "put", "greeting", "hello")
  await awaitReplicated(cluster.stores)
  const [, clusterId = ""] = await survivor.process.waitForLine(/of cluster (\d+)/)
  await Promise.all([scheduler, survivor, second, third].map((member) => member.kill()))
  rmSync(scheduler.directory, { recursive: true })
  await scheduler.restart({ "recovery.cluster-id": clusterId })
  await survivor.restart()

  const ids = [`${second.storeId}`, `${third.storeId}`] as const
  const remove = async (...args: ReadonlyArray<string>) =>
    String(await runAt(pd, "unsafe", "remove-failed-stores", ...args, "--accept-loss"))
  expect(await runAt(pd, "remove-store", ids[0], "--lost")).toContain("some regions have not reported")
  expect(await remove(ids[0])).toContain(`store ${ids[1]} has replicas, but has not joined`)
  expect(await remove(...ids, "999")).toContain("knows store 999: check the id")
  // The scheduler could give this id to a new store.
  expect(await remove(`${2 ** 50}`, ...ids, "--confirm-stores")).toContain("not found")
  expect(await runAt(pd, "store", ids[0])).toContain("not found")

  expect(await remove(...ids)).toContain("All keys can be read and written again")
  expect(await remove(...ids)).toContain("0 regions recovered")
  expect(await runAt(pd, "put", "greeting", "again")).toEqual(["stored"])
  await expect(second.restart()).rejects.toThrow(/tombstone/)
  expect(await runAt(pd, "get", "greeting")).toEqual(["again"])
}, 120_000)
