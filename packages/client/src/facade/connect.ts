/**
 * `connect`: a client for a cluster, without Effect. The network code is imported by the first call, so a program with an
 * embedded store starts faster.
 */

import { Effect } from "effect"
import type { NetworkClientOptions } from "../clients/overNetwork.ts"
import { invalidArgument, type KvError } from "../contract/KvError.ts"
import { OnFailure } from "../txn/gc/makeCollector.ts"
import { checkOptions } from "./checkOptions.ts"
import { type Kv, makeKv, openClients, type StoreClients } from "./Kv.ts"
import { optionNames } from "./optionNames.ts"
import { withOrderedWrites } from "./orderedWrites.ts"
import type { Store } from "./Store.ts"

export type ConnectOptions = Omit<NetworkClientOptions, "endpoints">

/**
 * Connects to a cluster by the address of its scheduler (PD): `"127.0.0.1:2379"`, an array of addresses, or one string
 * with commas. Rejects with a KvError if no scheduler responds within `connectTimeoutMs`. Close the result, or use
 * `await using`.
 */
export const connect = async (endpoints: string | ReadonlyArray<string>, options: ConnectOptions = {}): Promise<Kv> =>
  withOrderedWrites(await connectStore(endpoints, options), options.timeoutMs)

/** Like `connect`, but without a write queue. Used by a database, which orders the writes itself. */
export const connectStore = async (
  endpoints: string | ReadonlyArray<string>,
  options: ConnectOptions,
  onFailure?: (work: string, error: KvError) => void
): Promise<Store & StoreClients> => {
  checkOptions("connect", options, optionNames.connect)
  if (options.tracing) checkOptions("connect: tracing", options.tracing, ["ratio", "url"])
  if (![undefined, "V1", "V2"].includes(options.apiVersion)) {
    throw invalidArgument('connect: apiVersion must be "V1" or "V2". Leave it out to ask the cluster')
  }
  const { makeNetworkClient } = await import("../clients/overNetwork.ts")
  const opening = makeNetworkClient({ ...options, endpoints }, false)
  const { clients, close } = await openClients(
    onFailure ? Effect.provideService(opening, OnFailure, onFailure) : opening
  )
  return makeKv(clients, close)
}
