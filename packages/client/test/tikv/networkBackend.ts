/** The connections from the front to a ReefKV cluster. */
import { type GrpcChannel, GrpcCode, GrpcError, makeGrpcChannel } from "@reefkv/rpc"
import { composeTimestamp, type metapb, pdpb, tikvpb } from "@reefkv/wire"
import { Effect, Exit, Scope } from "effect"
import { type Backend, type Call, methods, type ServerId } from "./Behaviour.ts"
import { caseOf } from "./batched.ts"

/** Commands keep their order in one stream, as they would without the front. */
const batchLane = (channel: GrpcChannel, onEnded: () => void) => {
  const waiting = new Map<number, PromiseWithResolvers<object>>()
  let frame: tikvpb.BatchCommandsRequest | undefined
  let lastId = 0
  const stream = channel.bidi(methods.BatchCommands, {
    message: ({ requestIds, responses }) => {
      for (const [i, id] of requestIds.entries()) {
        waiting.get(id)?.resolve(responses[i].cmd?.value as object)
        waiting.delete(id)
      }
    },
    ended: (error) => {
      onEnded()
      const status = error ?? new GrpcError({ code: GrpcCode.unavailable, message: "the store has ended the stream" })
      for (const { reject } of waiting.values()) reject(status)
    }
  })
  const flush = (): void => {
    if (frame) stream.write(frame)
    frame = undefined
  }
  return (value: object, { method }: Call): Promise<object> => {
    if (frame === undefined) setImmediate(flush)
    frame ??= tikvpb.BatchCommandsRequest.create()
    frame.requests.push({ cmd: { case: caseOf(method), value } as never })
    frame.requestIds.push(++lastId)
    const reply = Promise.withResolvers<object>()
    waiting.set(lastId, reply)
    return reply.promise
  }
}
const batchedNames = /^(Kv(?!GC|DeleteRange)|KV|Raw(?!GetKeyTTL|CompareAndSwap|Checksum|Coprocessor))/

export const networkBackend = async (scheduler: string) => {
  const scope = Scope.makeUnsafe()
  const stores = new Map<ServerId, Pick<metapb.Store, "address" | "statusAddress">>()
  stores.set(undefined, { address: scheduler, statusAddress: scheduler })
  const channels = new Map<string, GrpcChannel>()
  const lanes = new Map<ServerId, ReturnType<typeof batchLane>>()
  const timers = new Set<() => void>()
  const channelOf = (storeId: ServerId): GrpcChannel => {
    const address = stores.get(storeId)?.address as string
    const options = { reconnectBackoffMs: 20, reconnectBackoffMaxMs: 100 }
    if (!channels.has(address)) {
      channels.set(address, Effect.runSync(Scope.provide(makeGrpcChannel(address, options), scope)))
    }
    return channels.get(address) as GrpcChannel
  }
  const call: Backend["call"] = (request, { method, storeId }) => {
    if (!batchedNames.test(method.name)) return Effect.runPromise(channelOf(storeId).unary(method, request))
    const lane = lanes.get(storeId) ?? batchLane(channelOf(storeId), () => lanes.delete(storeId))
    lanes.set(storeId, lane)
    return lane(request, { method, storeId })
  }
  const members = await Effect.runPromise(
    channelOf(undefined).unary(methods.GetMembers, pdpb.GetMembersRequest.create())
  )
  const header = pdpb.RequestHeader.create({ clusterId: members.header?.clusterId })

  const backend: Backend = {
    call,
    open: (listener, { method, storeId }) => {
      const stream = channelOf(storeId).bidi(method, listener)
      return { write: (request) => void stream.write(request), end: () => stream.end(), cancel: () => stream.cancel() }
    },
    fetch: async (request, storeId) => {
      const { pathname, search } = new URL(request.url)
      const body = request.body && (await request.bytes())
      return fetch(`http://${stores.get(storeId)?.statusAddress}${pathname}${search}`, { method: request.method, body })
    },
    timestamp: () =>
      new Promise((resolve, reject) => {
        const stream = channelOf(undefined).bidi(methods.Tso, {
          message: ({ timestamp }) => resolve(composeTimestamp(timestamp?.physical ?? 0, timestamp?.logical ?? 0)),
          ended: reject
        })
        stream.write(pdpb.TsoRequest.create({ header, count: 1 }))
        stream.end()
      }),
    setTimer: (ms, ring) => {
      const cancel = (): void => {
        clearTimeout(timer)
        timers.delete(cancel)
      }
      const timer = setTimeout(() => {
        cancel()
        ring()
      }, ms)
      timers.add(cancel)
      return cancel
    }
  }
  return {
    backend,
    /** A client can call a store only after PD has named it. */
    onStore: ({ address, id, statusAddress }: metapb.Store): void => void stores.set(id, { address, statusAddress }),
    close: (): Promise<void> => {
      for (const cancel of timers) cancel()
      return Effect.runPromise(Scope.close(scope, Exit.void))
    }
  }
}
