/** Adapts the network client to the interface through which the dashboard reads and writes keys. */

import { guardRestores, makeNetworkClient } from "@reefkv/client"
import type { ConnectKeys } from "@reefkv/server"
import { Effect, Stream } from "effect"
import { changeQueue } from "../queues/changeQueue.ts"
import { collectionsOver } from "./collections.ts"
import { keyOwner } from "./keyOwner.ts"

const timeoutMs = 10_000

export const connectKeys: ConnectKeys = Effect.fnUntraced(function* ({ apiVersion, endpoint }) {
  const connect = makeNetworkClient({
    endpoints: endpoint,
    apiVersion: apiVersion === "V2" ? "V2" : "V1",
    timeoutMs
  }).pipe(Effect.tap((clients) => guardRestores(clients)))
  const clients = yield* connect
  const { txn } = clients
  // With API version V1, a client keeps to the kind of keys that it has used first. So each kind needs its own client.
  const { raw } = apiVersion === "V1" ? yield* connect : clients
  return {
    collections: {
      ...collectionsOver(Effect.succeed(txn)),
      // A cluster with API version V1TTL refuses transactions, so it has no queues.
      ...(apiVersion === "V1TTL" ? { queues: Effect.succeed([]) } : {}),
      changeQueue: (change) => changeQueue({ clients, isEmbedded: false }, change)
    },
    ownerOf: (key) => keyOwner(txn.snapshot(), key),
    hasTransactionalKeys: Effect.suspend(() => Stream.runCount(txn.snapshot().scan({ limit: 1, keysOnly: true }))).pipe(
      Effect.map((count) => count > 0),
      // A cluster whose regions are split at raw keys refuses all transactions.
      Effect.catch((error) => (error.reason === "refused" ? Effect.succeed(false) : Effect.fail(error)))
    ),
    storedKind: Effect.promise(() => import("@reefkv/backup")).pipe(
      Effect.flatMap(({ findUsedKind }) => findUsedKind(raw)),
      Effect.catchTag("BackupError", () => Effect.succeed("both" as const))
    ),
    raw: {
      get: (key) => raw.get(key),
      put: (key, value) => raw.put(key, value),
      delete: (key) => raw.delete(key),
      scan: (start, end, limit) => Stream.runCollect(raw.scan({ start, end, limit }))
    },
    transaction: (use) =>
      txn.transaction((own) =>
        Effect.gen(function* () {
          const startTs = yield* own.timestamp
          const result = yield* use({
            get: (key) => own.get(key),
            put: (key, value) => Effect.sync(() => own.put(key, value)),
            delete: (key) => Effect.sync(() => own.delete(key)),
            scan: (start, end, limit) => Stream.runCollect(own.scan({ start, end, limit }))
          })
          return { startTs, result }
        })
      )
  } satisfies Effect.Success<ReturnType<ConnectKeys>>
})
