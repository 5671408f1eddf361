/** A store whose disk has less free space than its reserve, with real processes. */
import { expect, test } from "bun:test"
import { connect } from "@reefkv/client"
import { awaitCondition, awaitRefusal, leaderOf, regionsOf, startCluster } from "@reefkv/process/testing"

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

  const roomy = stores.find((store) => store !== leader)!
  await roomy.stop()
  await roomy.restart({ "raftstore.disk-reserve-size": "1MiB" })
  await awaitCondition("the store with space leads", async () =>
    (await leaderOf(stores, id)) === roomy ? true : undefined
  )
  await kv.put("key", "stored")
  expect(await kv.getString("key")).toBe("stored")
}, 120_000)
