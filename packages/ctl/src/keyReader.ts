/**
 * Reads keys for `get` and `scan`: raw keys, or transactional keys with `--txn`. A store keeps the two kinds apart, so
 * reading the wrong kind finds nothing, which looks like data loss. `otherKindHint` tells the user which flag finds the
 * keys.
 */

import { isOfTransaction } from "@reefkv/backup"
import type { Entry, KvError, ScanOptions } from "@reefkv/client"
import { Effect, Stream } from "effect"
import { findApiVersion } from "./apiVersion.ts"
import { clientsOf, refuseHalfRestored } from "./client.ts"
import { switchFlag } from "./flags.ts"

export const txnFlag = switchFlag(
  "txn",
  "Read transactional keys, such as those of collections. By default raw keys are read"
)

/** The timeout of the lookup for a hint, which must not delay the command for long. */
const hintMs = 2_000

export type ReadOptions = Pick<ScanOptions, "start" | "end" | "prefix" | "limit" | "reverse" | "keysOnly">

interface Reads {
  readonly get: (key: Uint8Array) => Effect.Effect<Uint8Array | undefined, KvError>
  readonly scan: (options: ReadOptions) => Stream.Stream<Entry, KvError>
}

export const openReader = Effect.fnUntraced(function* ({ txn }: { readonly txn: boolean }) {
  const version = yield* findApiVersion
  // Open separate clients for each kind, because with API version V1 a single client refuses to use both kinds.
  const readsOf = (kind: "raw" | "txn") =>
    Effect.map(
      Effect.tap(clientsOf(version), refuseHalfRestored),
      (clients): Reads => (kind === "txn" ? clients.txn.snapshot() : clients.raw)
    )
  const reads = yield* readsOf(txn ? "txn" : "raw")
  return {
    get: (key: Uint8Array) => reads.get(key),
    scan: (options: ReadOptions) => reads.scan(options),
    /**
     * True if `key` is the internal key of a transaction's long value. With API version V1 a raw scan returns such keys
     * too.
     */
    isStoredForm: (key: Uint8Array): boolean => !txn && version === "V1" && isOfTransaction(key),
    /**
     * Returns a hint about `--txn` if the range has a key of the other kind. Returns undefined if it has none, or if
     * the lookup is denied or times out.
     */
    otherKindHint: (range: Pick<ReadOptions, "start" | "end" | "prefix">) =>
      version === "V1TTL"
        ? Effect.undefined
        : readsOf(txn ? "raw" : "txn").pipe(
            Effect.flatMap((other) => Stream.runCollect(other.scan({ ...range, limit: 1, keysOnly: true }))),
            Effect.map(([first]) => {
              if (first === undefined) return undefined
              if (!txn) return "there is transactional data: add --txn"
              return version === "V1" && isOfTransaction(first[0]) ? undefined : "there is raw data: leave out --txn"
            }),
            Effect.timeout(hintMs),
            Effect.orElseSucceed(() => undefined)
          )
  }
})
