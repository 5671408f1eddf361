/** The clusters that the tests, the pictures and a person who works on the page look at. */
import { balancing, splitting, traffic, transactions } from "./actors.ts"
import { kill } from "./stores.ts"
import { type Region, type Store, World } from "./World.ts"

export type Scenario = "small" | "broken" | "huge"

const GB = 2 ** 30
const countries =
  "AR AU BR CA CN DE EG ES ET FR GB ID IN IR IT JP KE KR MX NG NL NZ PE PK PL RU TH TR UA US VN ZA".split(" ")

const addStores = (world: World, count: number): void => {
  for (let id = 1; id <= count; id++) {
    const store: Store = {
      id,
      address: count > 9 ? `10.0.${id >> 4}.${(id % 16) + 10}:20160` : `127.0.0.1:2016${id}`,
      state: "up",
      liveness: "alive",
      leaders: 0,
      peers: 0,
      engine: "sqlite",
      capacityBytes: 100 * GB,
      availableBytes: 100 * GB,
      usedBytes: 0,
      readBytesRate: 0,
      writeBytesRate: 0,
      lastHeartbeatMs: world.nowMs,
      labels: count > 3 ? { zone: "abc"[id % 3]! } : {}
    }
    world.stores.push(store)
  }
}

/** Regions in key order between the given keys. */
const addRegions = (world: World, cuts: ReadonlyArray<string>): void => {
  const bounds = ["", ...cuts, ""]
  for (let i = 0; i + 1 < bounds.length; i++) {
    const storeIds = new Set<number>()
    while (storeIds.size < Math.min(world.replicas, world.stores.length)) {
      storeIds.add(world.random.pick(world.stores).id)
    }
    const region: Region = {
      id: i * 2 + 2,
      start: bounds[i]!,
      end: bounds[i + 1]!,
      version: 1 + (i % 5),
      confVer: 3 + (i % 3) * 2,
      term: 6,
      leaderStoreId: [...storeIds][i % storeIds.size]!,
      peers: world.peers([...storeIds]),
      bytes: (20 + world.random.below(60)) * 2 ** 20,
      keys: 20_000 + world.random.below(90_000),
      readKeysRate: world.random.below(500),
      writeKeysRate: world.random.below(200)
    }
    world.regions.push(region)
  }
}

const idle = [
  { name: "balance-leader", paused: false, idleBecause: "leaders are even" },
  { name: "balance-region", paused: false, idleBecause: "stores differ by less than one region" },
  { name: "evict-leader", paused: true, idleBecause: "no store is drained" }
]

export const worldOf = (scenario: Scenario, seed = 7): World => {
  const world = new World(seed, [traffic, splitting, balancing, transactions])
  world.schedulers = idle
  if (scenario === "small") {
    addStores(world, 3)
    addRegions(
      world,
      ["CN", "FR", "IN", "KR", "NZ", "RU", "US"].map((country) => `city/${country}/`)
    )
  } else if (scenario === "broken") {
    addStores(world, 5)
    addRegions(
      world,
      countries.map((country) => `city/${country}/`)
    )
    kill(world, 2)
    kill(world, 4)
  } else {
    addStores(world, 100)
    addRegions(
      world,
      Array.from({ length: 19_999 }, (_, i) => `user/${String((i + 1) * 50).padStart(8, "0")}`)
    )
  }
  return world
}
