/** What goes on in the played cluster: traffic, splits, transfers, transactions. */
import type { EventRow } from "@reefkv/server"
import { between } from "./between.ts"
import type { Actor, Region, World } from "./World.ts"

const SPLIT_BYTES = 96 * 2 ** 20

export const traffic: Actor = (world) => {
  const share = Math.max(1, Math.ceil(world.regions.length / 40))
  for (let i = 0; i < share; i++) {
    const region = world.random.pick(world.regions)
    const wave = 1 + Math.sin(world.nowMs / 30_000 + region.id)
    if (region.leaderStoreId === 0) {
      region.readKeysRate = region.writeKeysRate = 0
    } else {
      region.writeKeysRate = Math.round(wave * wave * (region.id % 7) * 40)
      region.readKeysRate = Math.round(wave * (region.id % 5) * 120)
      region.bytes += region.writeKeysRate * 9000
      region.keys += region.writeKeysRate
    }
    world.touch(region)
  }
}

export const splitting: Actor = (world) => {
  const big = world.regions.find((region) => region.bytes > SPLIT_BYTES && region.leaderStoreId !== 0)
  if (big !== undefined && world.random.chance(0.5)) split(world, big)
}

/** Each step a little later than the last, as in a real store. */
export const split = (world: World, region: Region, key?: string): void => {
  const at = { regionId: region.id, storeId: region.leaderStoreId }
  const created = world.newId()
  const cut = key ?? between(region.start, region.end)
  region.bytes = Math.round(region.bytes / 2)
  region.keys = Math.round(region.keys / 2)
  world.emit("SplitChecked", `region ${region.id} is larger than 96 MiB`, at)
  world.emit("SplitAsked", `region ${region.id} requests a split at ${cut}`, at)
  world.later(250, () => {
    world.emit("SplitIdsGiven", `region ${region.id} gets id ${created} for its new neighbour`, at)
    world.emit("SplitProposed", `region ${region.id} writes the split to its log`, { ...at, regionIds: [created] })
  })
  world.later(500, () => {
    const peers = region.peers.map((peer) => ({ ...peer, id: world.newId() }))
    const version = region.version + 1
    world.insertBefore(region, { ...region, id: created, end: cut, version, term: 6, peers })
    Object.assign(region, { start: cut, version })
    world.touch(region)
    const both = { regionIds: [created, region.id] }
    for (const peer of region.peers) {
      world.emit("SplitApplied", `region ${region.id} is cut at ${cut} on store ${peer.storeId}`, {
        ...at,
        ...both,
        storeId: peer.storeId
      })
    }
  })
  world.later(750, () =>
    world.emit("SplitReported", `regions ${created} and ${region.id} have reported`, {
      ...at,
      regionIds: [created, region.id]
    })
  )
}

export const elect = (world: World, region: Region, storeId: number): void => {
  region.leaderStoreId = storeId
  region.term++
  world.touch(region)
  world.emit("LeaderElected", `region ${region.id} is led by store ${storeId} (term ${region.term})`, {
    regionId: region.id,
    storeId
  })
}

/** Now and then a leader moves to the store that leads least. */
export const balancing: Actor = (world) => {
  if (!world.random.chance(world.regions.length > 1000 ? 1 : 0.06)) return
  const region = world.random.pick(world.regions)
  const other = region.peers.filter((peer) => peer.storeId !== region.leaderStoreId && world.alive(peer.storeId))
  const target = other.sort((a, b) => world.store(a.storeId)!.leaders - world.store(b.storeId)!.leaders)[0]
  if (target === undefined || region.leaderStoreId === 0) return
  const steps = [`transfer the leadership from store ${region.leaderStoreId} to store ${target.storeId}`]
  const operator = {
    id: world.newId(),
    regionId: region.id,
    name: "balance-leader",
    steps,
    step: 0,
    startedMs: world.nowMs
  }
  world.operators = [...world.operators, operator]
  const at = { regionId: region.id }
  world.emit("OperatorStarted", `operator balance-leader for region ${region.id}: ${steps[0]}`, at)
  world.later(1000, () => {
    if (world.alive(target.storeId)) elect(world, region, target.storeId)
    world.operators = world.operators.filter((one) => one !== operator)
    world.emit("OperatorEnded", `operator balance-leader for region ${region.id} ended: success after 1000 ms`, at)
  })
}

type Step = NonNullable<EventRow["transaction"]>["step"]
interface Part {
  readonly region: Region
  readonly key: string
}

/** Money from one account to another: two keys, often of two regions. Now and then the client dies between the phases. */
export const transactions: Actor = (world) => {
  if (!world.random.chance(0.3)) return
  const regions = [world.random.pick(world.regions), world.random.pick(world.regions)]
  if (regions.some((region) => region.leaderStoreId === 0)) return
  const parts = regions.map((region) => ({
    region,
    key: `${region.start || "account/"}${world.random.below(900) + 100}`
  }))
  transact(world, parts, world.random.chance(0.08))
}

/** Returns the start timestamp. */
export const transact = (world: World, parts: ReadonlyArray<Part>, clientDies = false): string => {
  const startTs = String(465_000_000_000_000 + world.newId())
  const primary = parts[0]!.key
  const step = (name: Step, text: string, which: ReadonlyArray<Part>): void => {
    for (const { region, key } of which) {
      const elapsedMs = 1 + world.random.below(4)
      const transaction = { startTs, step: name, keys: [key], primary, elapsedMs, error: "" }
      const at = { regionId: region.id, storeId: region.leaderStoreId }
      world.emit("TransactionStep", text, { ...at, level: "debug", transaction })
    }
  }
  step("prewrite", "1 key locked", parts)
  if (clientDies) {
    world.later(3000, () => step("check", "the lock has expired and its owner does not answer", parts.slice(0, 1)))
    world.later(3250, () => step("rollback", "the lock is removed", parts))
  } else {
    world.later(250, () => step("commit", "the primary key has its new value", parts.slice(0, 1)))
    world.later(500, () => step("resolve", "the other key has its new value", parts.slice(1)))
  }
  return startTs
}
