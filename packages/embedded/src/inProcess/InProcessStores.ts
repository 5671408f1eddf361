/**
 * Connects the client's dispatcher with the embedded store: requests are passed to the storage commands directly,
 * without a socket, a codec or a turn of the event loop.
 */
import { GrpcCode, GrpcError } from "@reefkv/grpc"
import type { OpenFeed, StoreCall, StoreConnection, Stores } from "@reefkv/network-client/internal"
import { type Command, type CommandRequest, commandOf, type Storage } from "@reefkv/storage"
import { type StoreId, services } from "@reefkv/wire"
import { Effect, Result } from "effect"
import type { Damage } from "./Damage.ts"
import { InProcessLane, noDeadline } from "./InProcessLane.ts"

export const makeInProcessStores = (storeId: StoreId, storage: Storage, damage: Damage): Stores => {
  const lane = new InProcessLane(storage)
  const call = inProcessCall(storage)
  const connection: StoreConnection = {
    storeId,
    address: "in process",
    call,
    feed: inProcessFeed(storage),
    lane: () => lane
  }
  const getNow = readNow(storage, commandOf(services.Tikv.methods.KvGet))
  const scanNow = readNow(storage, commandOf(services.Tikv.methods.KvScan))
  const batchGetNow = readNow(storage, commandOf(services.Tikv.methods.KvBatchGet))
  const find = (id: StoreId): StoreConnection | undefined => (id === storeId ? connection : undefined)
  return {
    connected: (id) => (damage.ofStore() === undefined ? find(id) : undefined),
    resolve: (id, done) => {
      const error = damage.ofStore()
      done(error === undefined ? Result.succeed(find(id)) : Result.fail(error))
    },
    getNow: (request) => (damage.ofStore() === undefined ? getNow(request) : undefined),
    scanNow: (request) => (damage.ofStore() === undefined ? scanNow(request) : undefined),
    batchGetNow: (request) => (damage.ofStore() === undefined ? batchGetNow(request) : undefined),
    newestNow: (key) => (damage.ofStore() === undefined ? storage.newestNow(key) : undefined),
    suspect: () => {},
    answersAll: true,
    isEmbedded: true,
    // Waiting requests are counted by the store itself.
    stats: () => ({ openRequests: 0, lookUps: 0 })
  }
}

/** With a lease the leader answers within the call, unless the read is long or has to wait for a commit. */
const readNow = <Request extends CommandRequest, Response>(
  storage: Storage,
  command: Command<Request, Response> | undefined
) => {
  if (command === undefined) throw new Error("no storage command serves this read")
  return (request: Request): Response | undefined => {
    let response: Response | undefined
    // An answer that comes later is dropped.
    storage.run(command, request, noDeadline, (answer) => {
      response = answer
    })
    return response
  }
}

const inProcessCall =
  (storage: Storage): StoreCall =>
  (method, request) =>
    Effect.callback((resume) => {
      const command = commandOf(method)
      if (command === undefined) throw new Error(`no storage command serves ${method.name}`)
      storage.run(command, request, noDeadline, (response) => resume(Effect.succeed(response)))
    })

const inProcessFeed =
  (storage: Storage): OpenFeed =>
  (listener) => {
    let isOpen = true
    const end = (error: GrpcError | undefined): void => {
      if (!isOpen) return
      isOpen = false
      feed.close()
      listener.ended(error)
    }
    const feed = storage.openFeed({
      write: (event) => {
        if (isOpen) listener.message(event)
        return true
      },
      fail: (message) => end(new GrpcError({ code: GrpcCode.resourceExhausted, message }))
    })
    return {
      write: (request) => {
        if (isOpen) feed.request(request)
        return true
      },
      cancel: () => end(undefined)
    }
  }
