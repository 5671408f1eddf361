/** The kind of keys that a command means in a dual cluster, if no flag says it. */

import type { Kind } from "@reefkv/backup/internal/data"
import type { Clients, KvError } from "@reefkv/client"
import { Effect, Stream } from "effect"
import { clientsOf } from "./client.ts"
import { pdApi } from "./root.ts"

/** The label of stores whose cluster is meant for transactions first. `reefkv start` sets it. */
export const txnFirstLabel = { key: "usual-keys", value: "txn" } as const

/** A client with rights for some keys cannot look at all. */
const hasKeys = (reads: Pick<Clients["raw"], "scan"> | ReturnType<Clients["txn"]["snapshot"]>) =>
  Stream.runCollect(reads.scan({ limit: 1, keysOnly: true })).pipe(
    Effect.map(({ length }) => length > 0),
    Effect.catchIf(
      ({ reason }: KvError) => reason === "denied",
      () => Effect.succeed(false)
    )
  )

/** The only kind that the cluster has. If it has both or none, that is a guess: raw, unless its stores have the label. */
export const usualKind = Effect.gen(function* () {
  const { raw, txn } = yield* clientsOf("DUAL")
  const hasRaw = yield* hasKeys(raw)
  const isGuess = hasRaw === (yield* hasKeys(txn.snapshot()))
  const isTxn = isGuess
    ? (yield* (yield* pdApi).stores).some(({ store }) =>
        store.labels?.some(({ key, value }) => key === txnFirstLabel.key && value === txnFirstLabel.value)
      )
    : !hasRaw
  const kind: Kind = isTxn ? "txn" : "raw"
  return { kind, isGuess }
}).pipe(Effect.scoped)
