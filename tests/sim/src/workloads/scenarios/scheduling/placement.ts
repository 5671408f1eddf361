/**
 * Scenarios in which the scheduler automatically keeps replicas in different zones, spreads load, and merges emptied
 * regions.
 */
import { defaultStoreConfig } from "@reefkv/core"
import { schedulerNames } from "@reefkv/scheduler"
import type { SimStore } from "@reefkv/sim"
import type { Scenarios } from "../calm.ts"
import { peerOn, type Steps } from "../steps.ts"

/**
 * Uses production timeouts, because the guarantees are stated in real seconds. The simulated clients are slower than
 * real clients, so the threshold for hot regions is lower.
 */
const { leaseMs, raftTickMs, regionHeartbeatIntervalMs } = defaultStoreConfig
const underLoad = {
  store: { leaseMs, raftTickMs, regionHeartbeatIntervalMs },
  scheduler: { schedulers: schedulerNames, hotRegionKeyRate: 60, splitMergeIntervalMs: 0 }
}

/** About 400 requests per second, a tenth of them puts. */
const startLoad = (s: Steps, keys: ReadonlyArray<string>) =>
  s.load(8, {
    thinkMs: 32,
    act: (client) => ({
      act: (done) => (s.rng.chance(0.1) ? client.put(s.rng.pick(keys), done) : client.get(s.rng.pick(keys), done))
    })
  })

const numbered = (prefix: string, count: number): Array<string> =>
  Array.from({ length: count }, (_, n) => `${prefix}${String(n).padStart(2, "0")}`)

/** Makes each store report a CPU usage of `keyPercent` of its thread for each key that it leads. */
const reportCpu = (s: Steps, keys: ReadonlyArray<string>, keyPercent: number, sparePercent: number): void => {
  for (const store of s.stores) {
    store.cpu = () => {
      const led = keys.filter((key) => s.leads(key)?.store === store).length
      return { threadPercent: Math.min(100, Math.round(led * keyPercent)), sparePercent }
    }
  }
}

export const placement: Scenarios = {
  "zone-dies": {
    what: "replicas move into three zones, stay apart while they are balanced, and all keys are served when a zone dies",
    options: { stores: 6, scheduler: { schedulers: schedulerNames, locationLabels: ["zone"] } },
    plot: (s, { followers: [follower], spares, store: leading }) => {
      const keys = ["a", "b", "c", "d", "e", "f"]
      s.splitInto(...keys.slice(1))
      for (const key of keys) s.put(key, "1")
      // At first zone 0 has two replicas of each region.
      const rest = s.stores.filter((store) => ![leading, follower, spares[0]].includes(store))
      const zones: ReadonlyArray<ReadonlyArray<SimStore>> = [[leading, follower], [spares[0]], rest]
      for (const [zone, stores] of zones.entries()) {
        const labels = [{ key: "zone", value: String(zone) }]
        for (const { storeId } of stores) {
          s.scheduler("a label", (service) => service.setStoreLabels(storeId, labels, { replace: false }))
        }
      }
      const named = (): number =>
        s.scheduler("the problems", (service) => service.problems).find(({ kind }) => kind === "shared-location")
          ?.count ?? 0
      s.untilKnown("all regions are known", (regions) => regions.length === keys.length)
      s.assert(named() === keys.length, `the status names ${named()} regions with a majority in one zone`)
      s.haltScheduling(false)
      const isApart = (key: string): boolean => {
        const region = s.leads(key)?.region
        return region?.peers.length === 3 && zones.every((stores) => stores.some((store) => peerOn(region, store)))
      }
      s.until("each region has a replica in each zone", () => keys.every(isApart), 30_000)
      s.forMs(3_000)
      s.until("no replica is moving", () => keys.every(isApart))
      const events = s.schedulerEvents()
      s.forMs(1_500)
      const moves = events.filter((event) => event.type === "OperatorStarted" && event.desc !== "balance-leader")
      s.assert(moves.length === 0 && named() === 0, `${moves.length} replicas still move, ${named()} regions are named`)
      for (const store of s.rng.pick(zones)) s.kill(store)
      for (const key of keys) {
        s.mustGet(key, "1")
        s.put(key, "2")
      }
    }
  },

  "hot-range-spreads": {
    what: "a hot range that begins in one region is led by all three stores within 30 s, and then neither swings nor merges",
    options: underLoad,
    plot: (s) => {
      const keys = numbered("h", 60)
      const events = s.schedulerEvents()
      s.haltScheduling(false)
      const load = startLoad(s, keys)
      const beganMs = s.world.nowMs
      const leastKeys = (): number =>
        Math.min(...s.stores.map((store) => keys.filter((key) => s.leads(key)?.store === store).length))
      while (leastKeys() < keys.length / 8) {
        s.assert(s.world.nowMs - beganMs < 30_000, `after 30 s a store leads only ${leastKeys()} of the hot keys`)
        s.forMs(500)
      }
      s.forMs(8_000)
      const started = events.flatMap((event) => (event.type === "OperatorStarted" ? [event.desc] : []))
      s.assert(started.length <= 10 && !started.includes("merge-region"), `the operators were ${started.join(", ")}`)
      s.assert(leastKeys() >= keys.length / 8, `a store leads only ${leastKeys()} of the hot keys again`)
      load.stop()
    }
  },

  "hot-range-waits-for-cpu": {
    what: "a hot range stays whole while its store has time left or the machines have none, and is spread otherwise",
    options: underLoad,
    plot: (s) => {
      const keys = numbered("h", 60)
      const events = s.schedulerEvents()
      const started = () => events.flatMap((event) => (event.type === "OperatorStarted" ? [event.desc] : []))
      reportCpu(s, keys, 0.5, 300)
      s.haltScheduling(false)
      const load = startLoad(s, keys)
      s.forMs(8_000)
      s.assert(started().length === 0, `the leader has time left, but the operators were ${started().join(", ")}`)
      reportCpu(s, keys, 1.5, 10)
      s.forMs(4_000)
      s.assert(started().length === 0, `the machines are full, but the operators were ${started().join(", ")}`)
      reportCpu(s, keys, 1.5, 300)
      s.until(
        "two stores lead the range",
        () => new Set(keys.flatMap((key) => s.leads(key)?.store ?? [])).size === 2,
        30_000
      )
      load.stop()
    }
  },

  "emptied-regions-merge": {
    what: "emptied regions on different stores merge into one, and full ones are neither merged nor split again",
    options: {
      stores: 4,
      store: { regionSplitBytes: 1_000, regionMaxBytes: 1_500 },
      scheduler: { schedulers: schedulerNames, splitMergeIntervalMs: 0 }
    },
    plot: (s) => {
      const keys = numbered("m", 40)
      for (const key of keys) s.put(key, "x".repeat(200))
      const regionCount = (): number => new Set(keys.map((key) => s.leads(key)?.region.id)).size
      s.until("the regions are split", () => regionCount() >= 6)
      s.haltScheduling(false)
      s.forMs(3_000)
      const changes = (): number => s.countOf("SplitApplied") + s.countOf("MergeCommitted")
      const before = changes()
      s.forMs(2_000)
      s.assert(changes() === before, "full regions go on to split or merge")
      for (const key of keys.slice(1)) s.delete(key)
      s.untilKnown("one region is left", (regions) => regions.length === 1, 30_000)
      s.mustGet(keys[0]!, "x".repeat(200))
    }
  }
}
