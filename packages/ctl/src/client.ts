/** Opens the clients for the cluster at `--pd` or the directory at `--data`. They are closed when the command ends. */

import { type Clients, guardRestores, makeNetworkClient } from "@reefkv/client"
import type { ApiVersion } from "@reefkv/wire"
import { Effect, Option } from "effect"
import { findApiVersion } from "./apiVersion.ts"
import { openDirectory } from "./directory.ts"
import { root } from "./root.ts"

export const clientsOf = Effect.fnUntraced(function* (version: ApiVersion) {
  const { data, keyspace, pd: endpoints } = yield* root
  if (Option.isSome(data)) return yield* openDirectory(data.value)
  return yield* makeNetworkClient({
    endpoints,
    apiVersion: version === "V2" ? "V2" : "V1",
    ...(Option.isSome(keyspace) ? { keyspace: keyspace.value } : {})
  })
})

/** Fails if the database is half restored. The clients also refuse their calls if a restore begins later. */
export const refuseHalfRestored = (opened: Clients) =>
  Effect.flatMap(guardRestores(opened), (refusal) => (refusal === undefined ? Effect.void : Effect.fail(refusal)))

const anyClients = Effect.flatMap(findApiVersion, clientsOf)
export const clients = Effect.tap(anyClients, (opened: Clients) => refuseHalfRestored(opened))

/** A raw client for commands on regions, which also work during a restore. */
export const client = Effect.map(anyClients, ({ raw }) => raw)
export const txnClient = Effect.map(clients, ({ txn }) => txn)
