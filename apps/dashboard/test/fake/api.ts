/** The answers to the page's requests, as the scheduler's port gives them. */
import type { Action, KeyReply, KeyRequest, RegionDetail } from "@reefkv/server"
import { keyResultText } from "../../../../packages/server/src/dashboard/keyRequests.ts"
import { elect, split, transact } from "./actors.ts"
import { addPeer, removePeer } from "./stores.ts"
import type { Region, World } from "./World.ts"

/** Becomes a refusal with this text. */
export class Refused extends Error {}

const regionWith = (world: World, id: number): Region => {
  const region = world.region(id)
  if (region === undefined) throw new Refused(`there is no region ${id}; it may have been merged into its neighbour`)
  return region
}

export const regionDetail = (world: World, id: number): RegionDetail => {
  const region = regionWith(world, id)
  const lastIndex = 4000 + region.keys
  return {
    region,
    lastIndex,
    commitIndex: lastIndex,
    appliedIndex: lastIndex - (region.id % 3),
    progress: region.peers.map((peer, i) => ({
      peerId: peer.id,
      storeId: peer.storeId,
      matchIndex:
        peer.storeId === region.leaderStoreId
          ? lastIndex
          : peer.health === "ok"
            ? lastIndex - i
            : Math.round(lastIndex * 0.8),
      state: peer.health === "down" ? "probe" : peer.health === "pending" ? "snapshot" : "replicate"
    })),
    leaders: world.events
      .filter((event) => event.type === "LeaderElected" && event.regionId === id)
      .map((event, i) => ({ storeId: event.storeId, term: 7 + i, sinceMs: event.atMs }))
      .reverse(),
    locks:
      region.id % 4 === 0
        ? [
            {
              key: `${region.start}412`,
              primary: `${region.start}411`,
              startTs: "465000000001207",
              ttlMs: 3000,
              type: "put",
              waiting: 2
            }
          ]
        : []
  }
}

const data = new Map([
  ["city/NZ/Gore", "12,000"],
  ["city/NZ/Timaru", "28,000"],
  ["city/NZ/Wellington", "215,000"]
])

const regionOf = (world: World, key: string): Region => {
  const region = world.regions.findLast((one) => one.start <= key) ?? world.regions[0]!
  if (region.leaderStoreId !== 0) return region
  throw new Refused(`region ${region.id} has no leader: a majority of its stores is silent`)
}

export const keys = (world: World, request: KeyRequest): KeyReply => {
  const key = request.op === "scan" ? request.start : request.key
  const region = regionOf(world, key)
  const written = request.op === "put" ? [request, ...(request.also ?? [])] : []
  for (const one of written) data.set(one.key, one.value)
  if (request.op === "delete") data.delete(key)
  const matches = (one: string): boolean =>
    request.op === "scan" ? one >= request.start && (request.end === "" || one < request.end) : one === key
  const writes = request.op === "put" || request.op === "delete"
  const pairs = writes ? [] : [...data].sort().filter(([one]) => matches(one))
  const steps = [
    { text: `region ${region.id} holds the key; its leader is store ${region.leaderStoreId}`, elapsedMs: 0.1 },
    writes
      ? { text: "a majority of the peers has the entry in its log", elapsedMs: 1.4 }
      : { text: "the leader holds its lease, so it asks no other peer", elapsedMs: 0.1 },
    { text: `store ${region.leaderStoreId} answers from its engine`, elapsedMs: 0.3 }
  ]
  const result = { count: writes ? Math.max(1, written.length) : pairs.length, pairs: [] }
  const reply = {
    summary: keyResultText(request.op, result, request.isTransaction ? "transactional key" : "raw key"),
    pairs: pairs.map(([one, value]) => ({ key: one, value })),
    regionId: region.id,
    storeId: region.leaderStoreId,
    steps
  }
  if (!request.isTransaction) return reply
  const parts = (written.length > 0 ? written : [{ key }]).map((one) => ({
    region: regionOf(world, one.key),
    key: one.key
  }))
  return { ...reply, startTs: transact(world, parts) }
}

export const act = (world: World, action: Action): string => {
  if (!("regionId" in action)) {
    const store = world.store(action.storeId)!
    store.state = action.action === "drainStore" ? "offline" : "up"
    return `store ${store.id} ${store.state === "up" ? "stays" : "is being emptied"}`
  }
  const region = regionWith(world, action.regionId)
  if (action.action === "split") {
    split(world, region)
    return `region ${region.id} splits`
  }
  if (action.action === "merge") return "the played cluster does not merge"
  if (action.action === "transferLeader") {
    world.later(250, () => elect(world, region, action.storeId))
    return `store ${action.storeId} will lead region ${region.id}`
  }
  if (action.action === "addPeer") addPeer(world, region, action.storeId)
  else removePeer(world, region, action.storeId)
  return `region ${region.id} changes its members`
}
