/** Sends raw commands directly to one store, without the routing and retries of a client. */
import { type GrpcChannel, makeGrpcChannel } from "@reefkv/rpc"
import { kvrpcpb, metapb, pdpb, services } from "@reefkv/wire"
import { Effect, Exit, Scope } from "effect"
import { awaitCondition } from "../../src/testing/awaitCondition.ts"
import { storeRegions } from "../../src/testing/httpStatus.ts"
import type { StoreMember, TestCluster } from "../../src/testing/TestCluster.ts"

export const bytes = (text: string): Uint8Array => new TextEncoder().encode(text)

export interface RawCalls extends AsyncDisposable {
  channel(address: string): Promise<GrpcChannel>
  /** Region, epoch and leader of a key, from the scheduler. */
  contextOf(key: Uint8Array): Promise<kvrpcpb.Context>
  /** The context with the store's own peer and epoch of this region, from its status port. */
  contextAt(store: StoreMember, context: kvrpcpb.Context): Promise<kvrpcpb.Context>
  put(store: StoreMember, context: kvrpcpb.Context, key: string, value: string): Promise<kvrpcpb.RawPutResponse>
  get(store: StoreMember, context: kvrpcpb.Context, key: string): Promise<kvrpcpb.RawGetResponse>
}

const voterRole = 0

export const makeRawCalls = (cluster: TestCluster): RawCalls => {
  const scope = Scope.makeUnsafe()
  const channels = new Map<string, Promise<GrpcChannel>>()
  const channel = (address: string): Promise<GrpcChannel> => {
    const found = channels.get(address) ?? Effect.runPromise(Scope.provide(makeGrpcChannel(address), scope))
    channels.set(address, found)
    return found
  }
  return {
    channel,
    contextOf: (key) =>
      awaitCondition("a region with a leader", async () => {
        const pd = await channel(cluster.scheduler.address)
        const { header } = await Effect.runPromise(
          pd.unary(services.PD.methods.GetMembers, pdpb.GetMembersRequest.create())
        )
        const clusterId = header?.clusterId ?? 0n
        const request = pdpb.GetRegionRequest.create({
          header: pdpb.RequestHeader.create({ clusterId }),
          regionKey: key
        })
        const { region, leader } = await Effect.runPromise(pd.unary(services.PD.methods.GetRegion, request))
        if (region === undefined || leader === undefined) return undefined
        return kvrpcpb.Context.create({
          regionId: region.id,
          regionEpoch: region.regionEpoch ?? metapb.RegionEpoch.create(),
          peer: leader,
          clusterId
        })
      }),
    contextAt: async (store, context) => {
      const region = (await storeRegions(store.statusAddress)).find(({ id }) => id === context.regionId)
      return kvrpcpb.Context.create({
        ...context,
        regionEpoch: { confVer: region?.epoch.conf_ver ?? 0, version: region?.epoch.version ?? 0 },
        peer: metapb.Peer.create({ id: region?.peer_id ?? 0, storeId: store.storeId, role: voterRole })
      })
    },
    put: async (store, context, key, value) => {
      const request = kvrpcpb.RawPutRequest.create({ context, key: bytes(key), value: bytes(value) })
      return Effect.runPromise((await channel(store.address)).unary(services.Tikv.methods.RawPut, request))
    },
    get: async (store, context, key) => {
      const request = kvrpcpb.RawGetRequest.create({ context, key: bytes(key) })
      return Effect.runPromise((await channel(store.address)).unary(services.Tikv.methods.RawGet, request))
    },
    [Symbol.asyncDispose]: () => Effect.runPromise(Scope.close(scope, Exit.void))
  }
}
