/** `startTikv` with clients that close before it, and what other programs do to such a cluster. */
import { composeTimestamp, etcdserverpb, pdpb, services } from "@reefkv/wire"
import { toBytes } from "../../src/contract/Bytes.ts"
import { type ConnectOptions, connectStore } from "../../src/facade/connect.ts"
import type { Kv } from "../../src/facade/Kv.ts"
import { startTikv, type TikvOptions } from "./startTikv.ts"

export const failureOf = (call: Promise<unknown>) => call.catch((error) => error)

export const until = async (holds: () => unknown): Promise<void> => {
  while (!(await holds())) await Bun.sleep(10)
}

export const withClients = async ({
  isReleasedPd = false,
  ...options
}: TikvOptions & { isReleasedPd?: boolean } = {}) => {
  const front = await startTikv(options)
  if (isReleasedPd) front.hooks.beReleasedPd()
  const clients: Array<Kv> = []
  const failures: Array<string> = []
  const connect = async (given: ConnectOptions = options.apiVersion === "V2" ? { apiVersion: "V2" } : {}) => {
    const kv = await connectStore(front.address, given, (_, { message }) => failures.push(message))
    clients.push(kv)
    return kv
  }
  const header = {
    clusterId: (await front.tikv.direct("GetMembers", pdpb.GetMembersRequest.create())).header.clusterId
  }
  const pd = (name: keyof typeof services.PD.methods, request: object) => {
    const method = services.PD.methods[name]
    return front.call(method.request.create({ header: pdpb.RequestHeader.create(header), ...request }), {
      method,
      storeId: undefined
    })
  }
  const setService = async (id: string, safePoint: bigint, ttl = 2n ** 63n - 1n): Promise<bigint> =>
    (await pd("UpdateServiceGCSafePoint", { serviceId: toBytes(id), ttl, safePoint })).minSafePoint
  return {
    ...front,
    connect,
    failures,
    setService,
    /** As client-go does, up to now, but without the removal of locks. */
    collectAsOthers: async () =>
      pd("UpdateGCSafePoint", { safePoint: await setService("gc_worker", await front.tikv.timestamp()) }),
    putEtcd: (key: string) => front.tikv.direct("Put", etcdserverpb.PutRequest.create({ key: toBytes(key) })),
    /** Moves the time of timestamps. */
    pass: async (ms: number) => {
      const timestamp = (await front.tikv.timestamp()) + composeTimestamp(ms, 0)
      const request = pdpb.RaiseTimestampsRequest.create({ header: pdpb.RequestHeader.create(header), timestamp })
      const { header: answer } = await front.tikv.direct("RaiseTimestamps", request)
      if (answer.error) throw new Error(answer.error.message)
    },
    [Symbol.asyncDispose]: async () => {
      await Promise.all(clients.map((kv) => kv.close()))
      await front.close()
    }
  }
}
