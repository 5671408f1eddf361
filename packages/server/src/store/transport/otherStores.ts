/** Single calls to other stores, over one connection to each. A connection is closed after a failed call, and when it is idle. */
import { makeGrpcChannel } from "@reefkv/rpc"
import type { OtherStores } from "@reefkv/storage"
import type { StoreId } from "@reefkv/wire"
import { Effect, RcMap, type Scope } from "effect"
import type { AddressBook } from "./AddressBook.ts"

const ANSWER_MS = 2_000
const IDLE = "1 minute"

export const makeOtherStores = Effect.fnUntraced(function* (
  addresses: AddressBook
): Effect.fn.Return<OtherStores, never, Scope.Scope> {
  const channels = yield* RcMap.make({
    lookup: (storeId: StoreId) => Effect.flatMap(addresses.addressOf(storeId), (address) => makeGrpcChannel(address)),
    idleTimeToLive: IDLE
  })
  return {
    call: (storeId, method, request) =>
      RcMap.get(channels, storeId).pipe(
        Effect.flatMap((channel) => channel.unary(method, request, { timeoutMs: ANSWER_MS })),
        Effect.scoped,
        // Close the channel after a failure, because the store may have moved. The Raft links refresh its address in
        // the address book.
        Effect.catch(() => Effect.as(RcMap.invalidate(channels, storeId), undefined))
      )
  }
})
