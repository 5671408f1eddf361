/** Opens the clients for the cluster at `--pd` or the directory at `--data`. They are closed when the command ends. */
import { makeNetworkClient } from "@reefkv/client"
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

export const clients = Effect.flatMap(findApiVersion, clientsOf)

export const client = Effect.map(clients, ({ raw }) => raw)
export const txnClient = Effect.map(clients, ({ txn }) => txn)
