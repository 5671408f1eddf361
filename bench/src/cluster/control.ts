/** Requests to the scheduler and the stores that are not part of a measurement: finding the regions and splitting them. */
import { type GrpcChannel, GrpcCode, makeGrpcChannel } from "@reefkv/rpc"
import { compareBytes, type KeyMode, kvrpcpb, type metapb, pdpb, services, toRegionKey } from "@reefkv/wire"
import { Effect, Exit, Schedule, Scope } from "effect"
import { until } from "../process/child.ts"

export const settleTimeoutMs = 60_000

export interface Route {
  readonly region: metapb.Region
  readonly leader: metapb.Peer
  readonly address: string
}

export interface Control {
  /** All regions in key order; empty if one of them has no leader. */
  regions(): Promise<ReadonlyArray<Route>>
  /** Splits at these keys, in whatever regions they are. The keys are raw by default. `pauseMs` separates the requests. */
  split(keys: ReadonlyArray<Uint8Array>, mode?: KeyMode, pauseMs?: number): Promise<void>
  close(): Promise<void>
}

const regionsPerScan = 1_000
/** A starting cluster refuses lookups until it has checked the archive of its backup. Clients wait for that. */
const whileUnavailable = {
  while: ({ code }: { readonly code: number }) => code === GrpcCode.unavailable,
  schedule: Schedule.spaced(50).pipe(Schedule.upTo({ duration: settleTimeoutMs }))
}

export const openControl = async (schedulerAddress: string): Promise<Control> => {
  const scope = Effect.runSync(Scope.make())
  const channelTo = (address: string): GrpcChannel => Effect.runSync(Scope.provide(makeGrpcChannel(address, {}), scope))
  const pd = channelTo(schedulerAddress)
  const { GetMembers, GetStore, ScanRegions } = services.PD.methods
  const members = await Effect.runPromise(pd.unary(GetMembers, pdpb.GetMembersRequest.create()))
  const header = pdpb.RequestHeader.create({ clusterId: members.header?.clusterId ?? 0n })
  const addresses = new Map<number, string>()
  const addressOf = async (storeId: number): Promise<string> => {
    const known = addresses.get(storeId)
    if (known !== undefined) return known
    const reply = await Effect.runPromise(pd.unary(GetStore, pdpb.GetStoreRequest.create({ header, storeId })))
    const address = reply.store?.address ?? ""
    addresses.set(storeId, address)
    return address
  }
  const regions = async (): Promise<ReadonlyArray<Route>> => {
    const found: Array<Route> = []
    let startKey: Uint8Array = new Uint8Array(0)
    for (;;) {
      const request = pdpb.ScanRegionsRequest.create({ header, startKey, limit: regionsPerScan })
      const reply = await Effect.runPromise(Effect.retry(pd.unary(ScanRegions, request), whileUnavailable))
      for (const { leader, region } of reply.regions) {
        if (region === undefined || leader === undefined || leader.id === 0) return []
        found.push({ region, leader, address: await addressOf(leader.storeId) })
      }
      const last = reply.regions.at(-1)?.region
      if (last === undefined) return []
      if (last.endKey.length === 0) return found
      startKey = last.endKey
    }
  }
  const channels = new Map<string, GrpcChannel>()
  const storeChannel = (address: string): GrpcChannel => {
    const known = channels.get(address)
    if (known !== undefined) return known
    const made = channelTo(address)
    channels.set(address, made)
    return made
  }
  return {
    regions,
    split: async (keys, mode = "raw", pauseMs = 100) => {
      let left = [...keys].sort(compareBytes)
      while (left.length > 0) {
        const routes = await until("leaders of all regions", settleTimeoutMs, async () => {
          const all = await regions()
          return all.length === 0 ? undefined : all
        })
        const rest: Array<Uint8Array> = []
        for (const { keys: inside, route } of byRegion(routes, left, mode)) {
          const request = kvrpcpb.SplitRegionRequest.create({
            context: contextOf(route),
            splitKeys: inside.slice(0, splitKeysPerRequest),
            isRawKv: mode === "raw"
          })
          const call = storeChannel(route.address).unary(services.Tikv.methods.SplitRegion, request)
          const reply = await Effect.runPromise(call)
          if (reply.regionError !== undefined) rest.push(...inside)
          else rest.push(...inside.slice(splitKeysPerRequest))
        }
        left = rest
        if (left.length > 0) await Bun.sleep(pauseMs)
      }
    },
    close: () => Effect.runPromise(Scope.close(scope, Exit.void))
  }
}

/** Split keys per request. More would make a larger Raft entry and a longer pass of the store loop. */
const splitKeysPerRequest = 256

export const contextOf = ({ leader, region }: Route): kvrpcpb.Context =>
  kvrpcpb.Context.create({ regionId: region.id, regionEpoch: region.regionEpoch, peer: leader })

const byRegion = (routes: ReadonlyArray<Route>, keys: ReadonlyArray<Uint8Array>, mode: KeyMode) => {
  const found = new Map<Route, Array<Uint8Array>>()
  for (const key of keys) {
    const regionKey = toRegionKey("V1", mode, key)
    const route = routes[routeOf(routes, regionKey)]
    // Skip keys that are already the start of a region.
    if (route === undefined || compareBytes(route.region.startKey, regionKey) === 0) continue
    const inside = found.get(route)
    if (inside === undefined) found.set(route, [key])
    else inside.push(key)
  }
  return [...found].map(([route, inside]) => ({ route, keys: inside }))
}

/** Index of the last region that starts at or before the key. */
export const routeOf = (routes: ReadonlyArray<Route>, key: Uint8Array): number => {
  let low = 0
  let high = routes.length
  while (low < high) {
    const middle = (low + high) >>> 1
    if (compareBytes(routes[middle]!.region.startKey, key) <= 0) low = middle + 1
    else high = middle
  }
  return low - 1
}
