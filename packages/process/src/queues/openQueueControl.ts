/** Gives `ctl` and the dashboard the calls of a queue. None of them reads the value of a message, so they need no definition. */

import type { ByteStore } from "@reefkv/client/facade"
import {
  clusterLeaseMs,
  embeddedLeaseMs,
  makeDatabase,
  makeWarn,
  refuseWhileRestoring
} from "@reefkv/database/internal"
import { queue, unchecked } from "@reefkv/database/internal/api"

/** `close` also closes the store. A running call ends after its current transaction. */
export const openQueueControl = async (
  { isEmbedded, store }: { readonly store: ByteStore; readonly isEmbedded: boolean },
  name: string
) => {
  const definition = queue(name, { value: unchecked() })
  await refuseWhileRestoring(store, name)
  const db = makeDatabase(store, { leaseMs: isEmbedded ? embeddedLeaseMs : clusterLeaseMs, onEvent: makeWarn() })
  const close = async (): Promise<void> => {
    // The database alone would wait for all batches of a `resendAll` that the user has interrupted.
    await Promise.all([db.close(), store.close()])
  }
  return { ...db.in(definition), close }
}
