/**
 * Gives `ctl` and the dashboard the administrative calls of a queue. They work without the program's definition of the
 * queue, because none of them reads the value of a message.
 */

import type { Store } from "@reefkv/client"
import { clusterLeaseMs, embeddedLeaseMs, makeDatabase, makeWarn, queue, unchecked } from "@reefkv/database"

/**
 * Opens the queue `name`. The returned `close` also closes the store, so a running call ends after its current
 * transaction.
 */
export const openQueueControl = async (
  { isEmbedded, store }: { readonly store: Store; readonly isEmbedded: boolean },
  name: string
) => {
  const definition = queue(name, { value: unchecked() })
  const db = makeDatabase(store, { leaseMs: isEmbedded ? embeddedLeaseMs : clusterLeaseMs, onEvent: makeWarn() })
  const close = async (): Promise<void> => {
    // Close the store at the same time. `db.close` alone would wait for all batches of a `resendAll` that the user has
    // interrupted.
    await Promise.all([db.close(), store.close()])
  }
  return { ...db.in(definition), close }
}
