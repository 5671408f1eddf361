/** The clients for the cluster at `--pd`; closed when the command ends. */
import { makeNetworkClient } from "@reefkv/client"
import { Effect, Option } from "effect"
import { findApiVersion } from "./apiVersion.ts"
import { root } from "./root.ts"

const clients = Effect.gen(function* () {
  const { keyspace, pd: endpoints } = yield* root
  if (Option.isSome(keyspace)) {
    return yield* makeNetworkClient({ endpoints, apiVersion: "V2", keyspace: keyspace.value })
  }
  const version = yield* findApiVersion
  return yield* makeNetworkClient({ endpoints, apiVersion: version === "V2" ? "V2" : "V1" })
})

export const client = Effect.map(clients, ({ raw }) => raw)
export const txnClient = Effect.map(clients, ({ txn }) => txn)
