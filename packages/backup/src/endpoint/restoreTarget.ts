/**
 * An open embedded store as the target of `db.restore`. The restore registers its transactions with the store's gate,
 * which then notices any other transaction. Raw writes need no such check, because a flush compares all raw keys.
 */
import type { Clients, TxnClientService } from "@reefkv/client"
import type { EmbeddedStore } from "@reefkv/client/embedded"
import { gateOf } from "@reefkv/client/internal/embedded"
import { Effect } from "effect"
import type { BackupEndpoint } from "./BackupEndpoint.ts"
import { embeddedEndpoint } from "./embeddedEndpoint.ts"

export const restoreTarget = Effect.fnUntraced(function* ({ raw, txn }: Clients, embedded: EmbeddedStore) {
  const { gate } = gateOf(embedded)
  // The field is absent if an earlier release in this thread has opened the store.
  if (gate.mayHaveOtherWrites !== false) return yield* embeddedEndpoint({ raw, txn }, embedded)
  const transaction: TxnClientService["transaction"] = (body, options) =>
    Effect.suspend(() => {
      let registeredTs = 0n
      const register = (startTs: bigint): void => {
        // A conflict repeats the body with a new timestamp.
        gate.restoring.delete(registeredTs)
        gate.restoring.add(startTs)
        registeredTs = startTs
      }
      return Effect.ensuring(
        txn.transaction((own) => Effect.tap(body(own), () => Effect.map(own.timestamp, register)), options),
        Effect.sync(() => gate.restoring.delete(registeredTs))
      )
    })
  const target: BackupEndpoint = {
    ...(yield* embeddedEndpoint({ raw, txn: { ...txn, transaction } }, embedded)),
    isOnlyWriter: () => !gate.mayHaveOtherWrites
  }
  return target
})
