/**
 * Wraps the transaction client of a restore into an open embedded store. The wrapper registers each transaction with
 * the store's write gate, so that the gate can recognize any other transaction as a foreign write. Raw writes need no
 * such tracking, because a flush of the backup compares all raw keys.
 */
import type { TxnClientService } from "@reefkv/client"
import type { EmbeddedStore } from "@reefkv/embedded"
import { Effect } from "effect"
import type { BackupEndpoint } from "./BackupEndpoint.ts"

export const trackOwnWrites = (
  txn: TxnClientService,
  embedded: EmbeddedStore
): { readonly txn: TxnClientService } & Pick<BackupEndpoint, "isOnlyWriter"> => {
  const isOnlyWriter = (): boolean => embedded.gate.mayHaveOtherWrites === false
  const transaction: TxnClientService["transaction"] = (body, options) =>
    Effect.suspend(() => {
      if (!isOnlyWriter()) return txn.transaction(body, options)
      const { gate } = embedded
      let registeredTs = 0n
      const register = (startTs: bigint): void => {
        // Replace the previous registration, because a retry after a conflict runs the body with a new timestamp.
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
