/**
 * Connects the client's dispatcher with the embedded store: requests are passed to the storage commands directly,
 * without a socket, a codec or an event-loop tick.
 */

import type { OpenFeed, StoreCall, StoreConnection, Stores } from "@reefkv/client"
import { GrpcCode, GrpcError } from "@reefkv/rpc"
import { commandOf, kvRead, type Storage } from "@reefkv/storage"
import type { kvrpcpb, StoreId } from "@reefkv/wire"
import { Effect, Result } from "effect"
import type { Damage } from "./Damage.ts"
import { InProcessLane, noDeadline } from "./InProcessLane.ts"

export interface InProcessStores extends Stores {
  /** True if no caller waits for the store. Open feeds do not count. */
  readonly isIdle: () => boolean
  readonly endFeeds: (error: GrpcError) => void
}

type EndFeed = (error: GrpcError | undefined) => void

export const makeInProcessStores = (storeId: StoreId, storage: Storage, damage: Damage): InProcessStores => {
  const lane = new InProcessLane(storage)
  const calls = new Set<unknown>()
  const feeds = new Set<EndFeed>()
  const connection: StoreConnection = {
    storeId,
    address: "in process",
    call: inProcessCall(storage, calls),
    feed: inProcessFeed(storage, feeds),
    lane: () => lane
  }
  const find = (id: StoreId): StoreConnection | undefined => (id === storeId ? connection : undefined)
  return {
    connected: (id) => (damage.ofStore() === undefined ? find(id) : undefined),
    resolve: (id, done) => {
      const error = damage.ofStore()
      done(error === undefined ? Result.succeed(find(id)) : Result.fail(error))
    },
    readNow: (request) => {
      let response: kvrpcpb.ReadResponse | undefined
      if (damage.ofStore() !== undefined) return undefined
      // The store normally answers synchronously. Only the gate of a durable backup can answer later: that answer is
      // dropped, and the result is undefined.
      storage.run(kvRead, request, noDeadline, (answer) => {
        response = answer
      })
      return response
    },
    suspect: () => {},
    answersAll: true,
    isEmbedded: true,
    // Waiting requests are counted by the store itself.
    stats: () => ({ openRequests: 0, lookUps: 0 }),
    isIdle: () => lane.isIdle && calls.size === 0,
    endFeeds: (error) => {
      for (const end of [...feeds]) end(error)
    }
  }
}

const inProcessCall =
  (storage: Storage, calls: Set<unknown>): StoreCall =>
  (method, request) =>
    Effect.callback((resume) => {
      const command = commandOf(method)
      if (command === undefined) throw new Error(`no storage command serves ${method.name}`)
      calls.add(resume)
      storage.run(command, request, noDeadline, (response) => {
        calls.delete(resume)
        resume(Effect.succeed(response))
      })
      return Effect.sync(() => void calls.delete(resume))
    })

const inProcessFeed =
  (storage: Storage, feeds: Set<EndFeed>): OpenFeed =>
  (listener) => {
    let isOpen = true
    const end: EndFeed = (error) => {
      if (!isOpen) return
      isOpen = false
      feeds.delete(end)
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
    feeds.add(end)
    return {
      write: (request) => {
        if (isOpen) feed.request(request)
        return true
      },
      cancel: () => end(undefined)
    }
  }
