/** Adapts the network client to the interface through which the dashboard reads and writes keys. */

import { guardRestores, makeNetworkClient } from "@reefkv/client"
import type { ConnectKeys } from "@reefkv/server"
import { Effect, Stream } from "effect"
import { changeQueue } from "../queues/changeQueue.ts"
import { collectionsOver } from "./collections.ts"
import { keyOwner } from "./keyOwner.ts"

const timeoutMs = 10_000

export const connectKeys: ConnectKeys = ({ apiVersion, endpoint }) =>
  Effect.map(
    makeNetworkClient({ endpoints: endpoint, apiVersion: apiVersion === "V2" ? "V2" : "V1", timeoutMs }).pipe(
      Effect.tap((clients) => guardRestores(clients))
    ),
    ({ raw, txn }) => ({
      collections: {
        ...collectionsOver(Effect.succeed(txn)),
        // A cluster with API version V1TTL refuses transactions, so it has no queues.
        ...(apiVersion === "V1TTL" ? { queues: Effect.succeed([]) } : {}),
        changeQueue: (change) => changeQueue({ clients: { raw, txn }, isEmbedded: false }, change)
      },
      ownerOf: (key) => keyOwner(txn.snapshot(), key),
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
    })
  )
