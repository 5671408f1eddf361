/**
 * What `get` and `scan` read: raw keys, or with `--txn` those of transactions. A store keeps the two kinds apart, so a read of the
 * wrong kind finds nothing, which looks like lost data. `otherKindHint` says where the keys are.
 */

import { isOfTransaction } from "@reefkv/backup/internal/data"
import type { Entry, KvError, ScanOptions } from "@reefkv/client"
import { Effect, Stream } from "effect"
import { findApiVersion } from "./apiVersion.ts"
import { clientsOf } from "./client.ts"
import { switchFlag } from "./flags.ts"

export const txnFlag = switchFlag(
  "txn",
  "Read transactional keys, such as those of collections. By default raw keys are read"
)

/** A hint must not hold up the command. */
const hintMs = 2_000

export type ReadOptions = Pick<ScanOptions, "start" | "end" | "prefix" | "limit" | "reverse" | "keysOnly">

interface Reads {
  readonly get: (key: Uint8Array) => Effect.Effect<Uint8Array | undefined, KvError>
  readonly scan: (options: ReadOptions) => Stream.Stream<Entry, KvError>
}

export const openReader = Effect.fnUntraced(function* ({ txn }: { readonly txn: boolean }) {
  const version = yield* findApiVersion
  // With API version V1 one client refuses to use both kinds.
  const readsOf = (kind: "raw" | "txn") =>
    Effect.map(clientsOf(version), (clients): Reads => (kind === "txn" ? clients.txn.snapshot() : clients.raw))
  const reads = yield* readsOf(txn ? "txn" : "raw")
  return {
    get: (key: Uint8Array) => reads.get(key),
    scan: (options: ReadOptions) => reads.scan(options),
    /** With API version V1 a raw scan also finds the long values of transactions, under the keys that the store gave them. */
    isStoredForm: (key: Uint8Array): boolean => !txn && version === "V1" && isOfTransaction(key),
    /** The flag that helps, if the other kind has a key in the range. Undefined also if that kind may not be read, or not in time. */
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
