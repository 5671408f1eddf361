/** Chooses the default kind of keys, raw or transactional, for a command in a dual cluster. */

import type { Kind } from "@reefkv/backup"
import type { Clients, KvError } from "@reefkv/client"
import { Effect, Stream } from "effect"
import { clientsOf } from "./client.ts"
import { pdApi } from "./root.ts"

/** The store label that makes transactional keys the default kind in a cluster. `reefkv start` sets it. */
export const txnFirstLabel = { key: "usual-keys", value: "txn" } as const

/**
 * True if the client sees at least one key. A client with rights for only some keys may not scan everything, which
 * counts as no keys.
 */
const hasKeys = (reads: Pick<Clients["raw"], "scan"> | ReturnType<Clients["txn"]["snapshot"]>) =>
  Stream.runCollect(reads.scan({ limit: 1, keysOnly: true })).pipe(
    Effect.map(({ length }) => length > 0),
    Effect.catchIf(
      ({ reason }: KvError) => reason === "denied",
      () => Effect.succeed(false)
    )
  )

/**
 * Returns the only kind of keys that the cluster holds. If it holds both kinds or none, the result is a guess:
 * transactional if a store has `txnFirstLabel`, otherwise raw.
 */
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
