/**
 * kill -9 while a client writes: all acknowledged writes survive, the remaining stores keep working, and the restarted
 * process catches up.
 */
import { describe, expect, test } from "bun:test"
import { connect, type Kv } from "@reefkv/client"
import {
  awaitCondition,
  awaitReplicated,
  leaderOf,
  quickStoreFlags,
  regionsOf,
  startCluster,
  steadyLeaderFlags,
  storeEvents,
  type TestCluster
} from "@reefkv/node/testing"
import { ciOrHunt, huntTest } from "../../../scripts/sample.ts"
import { startAckedLoad } from "./support/AckedLoad.ts"

const testTimeoutMs = 120_000
/** Acknowledged puts before and after each kill. */
const someKeys = 300

const threeStores = () => startCluster({ stores: 3, engine: "sqlite" })
const clientOf = (cluster: TestCluster): Promise<Kv> => connect(cluster.scheduler.address)
const firstRegion = async (cluster: TestCluster): Promise<number> => {
  const [region] = await regionsOf(cluster.stores[0]!)
  return region!.id
}

describe("kill -9 during a load", () => {
  test(
    "of the leader's store: the others keep working, and it catches up after a restart",
    async () => {
      await using cluster = await threeStores()
      await awaitReplicated(cluster.stores)
      await using kv = await clientOf(cluster)
      const load = startAckedLoad(kv, "leader/")
      await load.awaitMore(someKeys)
      const killed = await leaderOf(cluster.stores, await firstRegion(cluster))
      await killed.kill()
      await load.awaitMore(someKeys)
      await killed.restart()
      await load.awaitMore(someKeys)
      await load.stop()
      await load.verify(kv)
      await awaitReplicated(cluster.stores)
      expect(load.failuresBesidesKill()).toEqual([])
    },
    testTimeoutMs
  )

  huntTest(
    "of a follower's store: no election follows",
    async () => {
      await using cluster = await startCluster({ stores: 3, engine: "sqlite", storeFlags: steadyLeaderFlags })
      await awaitReplicated(cluster.stores)
      await using kv = await clientOf(cluster)
      const load = startAckedLoad(kv, "follower/")
      await load.awaitMore(someKeys)
      const regionId = await firstRegion(cluster)
      const leader = await leaderOf(cluster.stores, regionId)
      const follower = cluster.stores.find((store) => store !== leader)!
      const termBefore = (await regionsOf(leader))[0]!.term
      await follower.kill()
      await load.awaitMore(someKeys)
      // Only this store can time out, so a higher term would be its fault.
      await follower.restart(quickStoreFlags)
      await load.awaitMore(someKeys)
      await load.stop()
      await load.verify(kv)
      await awaitReplicated(cluster.stores)
      expect((await regionsOf(leader))[0]).toMatchObject({ term: termBefore })
      expect(load.failures()).toEqual([])
    },
    testTimeoutMs
  )

  for (const engine of ciOrHunt(["sqlite"], ["sqlite", "rocksdb"])) {
    test(
      `of every process at once, on ${engine}: all acknowledged keys exist after the restart`,
      async () => {
        await using cluster = await startCluster({ stores: 3, engine })
        await awaitReplicated(cluster.stores)
        const before = await clientOf(cluster)
        const load = startAckedLoad(before, "all/")
        await load.awaitMore(someKeys)
        const members = [cluster.scheduler, ...cluster.stores]
        for (const member of members) member.process.signal("SIGKILL")
        await Promise.all(members.map((member) => member.process.ended))
        const stopped = load.stop()
        await before.close()
        await stopped
        // A restarted store waits until its scheduler listens.
        await Promise.all(members.map((member) => member.restart()))
        await using kv = await clientOf(cluster)
        await load.verify(kv)
        await kv.put("all/after", "value")
        expect(await kv.getString("all/after")).toBe("value")
        await awaitReplicated(cluster.stores)
      },
      testTimeoutMs
    )
  }
})

describe("kill -9 of the scheduler", () => {
  test(
    "reads and writes continue, regions split again after its restart, and no id is used twice",
    async () => {
      await using cluster = await startCluster({
        stores: 3,
        engine: "sqlite",
        storeFlags: { "raftstore.region-max-size": "48KiB", "raftstore.region-split-size": "32KiB" }
      })
      await awaitReplicated(cluster.stores)
      await using kv = await clientOf(cluster)
      const load = startAckedLoad(kv, "scheduler/")
      const store = cluster.stores[0]!
      await awaitCondition("two regions", async () => ((await regionsOf(store)).length >= 2 ? true : undefined))
      await cluster.scheduler.kill()
      const seen = new Set((await regionsOf(store)).flatMap(({ id, peers }) => [id, ...peers.map((peer) => peer.id)]))
      await load.awaitMore(someKeys)
      await cluster.scheduler.restart()
      const regionsBefore = (await regionsOf(store)).length
      await awaitCondition("another split", async () =>
        (await regionsOf(store)).length > regionsBefore ? true : undefined
      )
      await load.stop()
      await load.verify(kv)
      expect(load.failures()).toEqual([])
      const ids = (await regionsOf(store)).flatMap(({ id, peers }) => [id, ...peers.map((peer) => peer.id)])
      expect(ids.length).toBe(new Set(ids).size)
      for (const id of seen) expect(ids).toContain(id)
      expect(Math.max(...ids)).toBeGreaterThan(Math.max(...seen))
    },
    testTimeoutMs
  )
})

describe("a store that was away while the leader truncated its log", () => {
  const shortLogs = {
    // A frozen process still receives the messages that wait in its sockets. They must not contain all missing entries.
    "raftstore.max-inflight-messages": "8",
    "raftstore.log-gc-interval": "200ms",
    "raftstore.log-gc-count-limit": "50",
    "raftstore.log-gc-threshold": "10",
    "raftstore.log-gc-bytes-limit": "16KiB"
  }
  /** More entries than those messages can contain: one for each writer at most. */
  const entriesUnderWay = 100
  for (const away of ciOrHunt(["stopped"], ["stopped", "frozen"])) {
    test(
      `${away}: it catches up by a snapshot and serves the writes it missed`,
      async () => {
        await using cluster = await startCluster({ stores: 3, engine: "sqlite", storeFlags: shortLogs })
        await awaitReplicated(cluster.stores)
        await using kv = await clientOf(cluster)
        const regionId = await firstRegion(cluster)
        const leader = await leaderOf(cluster.stores, regionId)
        const absent = cluster.stores.find((store) => store !== leader)!
        const before = (await regionsOf(absent))[0]!
        const appliedBefore = await storeEvents(absent.statusAddress, "snapshotsApplied")
        if (away === "stopped") await absent.stop()
        else absent.pause()
        const load = startAckedLoad(kv, "away/")
        await load.awaitMore(someKeys)
        // On both stores, because either can lead when the third one is back.
        await awaitCondition("the logs truncated beyond the absent store's last index", async () => {
          const regions = await Promise.all(cluster.stores.filter((store) => store !== absent).map(regionsOf))
          const isBeyond = regions.every(([region]) => region!.truncated_index > before.last_index + entriesUnderWay)
          return isBeyond ? true : undefined
        })
        await load.stop()
        if (away === "stopped") await absent.restart()
        else absent.resume()
        await awaitReplicated(cluster.stores)
        const snapshots = await storeEvents(absent.statusAddress, "snapshotsApplied")
        expect(snapshots).toBeGreaterThan(away === "stopped" ? 0 : appliedBefore)
        // Only two stores are left, so the store that was away must vote, and may have to lead.
        await leader.kill()
        await load.verify(kv)
        await kv.put("away/after", "value")
        expect(await kv.getString("away/after")).toBe("value")
      },
      testTimeoutMs
    )
  }
})
