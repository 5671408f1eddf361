/** A new cluster of real processes: a store is killed while the first region gets its replicas. */
import { expect, test } from "bun:test"
import { connect } from "@reefkv/client"
import { awaitCondition, fetchJson, startCluster, type TestCluster } from "@reefkv/node/testing"
import { sampleOf } from "../../../scripts/sample.ts"

const testTimeoutMs = 120_000
const operatorsIntervals = {
  "raftstore.raft-tick": "100ms",
  "raftstore.election-ticks": "10",
  "raftstore.lease": "900ms",
  "raftstore.region-heartbeat-interval": "1m",
  "raftstore.store-heartbeat-interval": "10s"
}

/** The roles of the first region's peers, as the scheduler knows them, in order of their stores. */
const rolesOf = async (cluster: TestCluster): Promise<string> => {
  const { regions } = (await fetchJson(cluster.scheduler.address, "/pd/api/v1/regions")) as {
    readonly regions: ReadonlyArray<{
      readonly peers: ReadonlyArray<{ readonly store_id: number; readonly role_name: string }>
    }>
  }
  return (regions[0]?.peers ?? []).map(({ role_name }) => role_name).join(" ")
}

/** A client tries for as long as this before it gives a write up. */
const servesAgainMs = 20_000

const kills = [
  ["second", "it has a replica", /^\w+ \w+/],
  ["second", "two stores vote", /^Voter Voter/],
  ["first", "two stores vote", /^Voter Voter/]
] as const

for (const [victim, roles, moment] of sampleOf(kills, ([victim]) => victim === "first")) {
  test(
    `the ${victim} store is killed as soon as ${roles}: the others serve the region`,
    async () => {
      await using cluster = await startCluster({ stores: 1, engine: "sqlite", storeFlags: operatorsIntervals })
      await using kv = await connect(cluster.scheduler.address)
      await kv.put("key", "before")
      await cluster.addStore()
      const third = cluster.addStore()
      await awaitCondition(roles, async () => (moment.test(await rolesOf(cluster)) ? true : undefined))
      await cluster.stores[victim === "first" ? 0 : 1]!.kill()
      await third
      await awaitCondition(
        "a write without the dead store",
        async () => {
          await kv.put("key", "after")
          return true
        },
        servesAgainMs
      )
      expect(Buffer.from((await kv.get("key")) ?? []).toString()).toBe("after")
    },
    testTimeoutMs
  )
}
