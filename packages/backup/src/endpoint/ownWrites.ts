/**
 * A restore into an open embedded store registers its transactions with the store's gate,
 * which then notices any other transaction. Raw writes need no such check, because a flush compares all raw keys.
 */
import type { TxnClientService } from "@reefkv/client"
import type { EmbeddedStore } from "@reefkv/client/embedded"
import { gateOf } from "@reefkv/client/internal/embedded"
import { Effect } from "effect"
import type { BackupEndpoint } from "./BackupEndpoint.ts"

export const trackOwnWrites = (
  txn: TxnClientService,
  embedded: EmbeddedStore
): { readonly txn: TxnClientService } & Pick<BackupEndpoint, "isOnlyWriter"> => {
  // The field is absent if an earlier release in this thread has opened the store.
  const isOnlyWriter = (): boolean => gateOf(embedded).gate.mayHaveOtherWrites === false
  const transaction: TxnClientService["transaction"] = (body, options) =>
    Effect.suspend(() => {
      if (!isOnlyWriter()) return txn.transaction(body, options)
      const { gate } = gateOf(embedded)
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
  return { txn: { ...txn, transaction }, isOnlyWriter }
}
