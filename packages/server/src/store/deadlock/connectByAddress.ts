/** Connects to stores over gRPC, at the addresses that the scheduler knows. */
import { makeGrpcChannel } from "@reefkv/rpc"
import { Effect } from "effect"
import type { AddressBook } from "../transport/AddressBook.ts"
import type { ConnectToStore } from "./DeadlockLink.ts"

/** A connection without traffic is pinged, to detect a host that is gone. */
const KEEPALIVE_MS = 10_000
const KEEPALIVE_TIMEOUT_MS = 3_000

export const connectByAddress =
  (addresses: AddressBook): ConnectToStore =>
  (storeId) =>
    Effect.gen(function* () {
      const address = yield* addresses.addressOf(storeId)
      yield* Effect.addFinalizer(() => addresses.forget(storeId))
      return yield* makeGrpcChannel(address, { keepaliveMs: KEEPALIVE_MS, keepaliveTimeoutMs: KEEPALIVE_TIMEOUT_MS })
    })
