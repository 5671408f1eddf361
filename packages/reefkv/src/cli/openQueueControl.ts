/** Gives `ctl` and the dashboard the calls of a queue. None of them reads the value of a message, so they need no definition. */
import type { OpenQueueControl } from "@reefkv/process/internal"
import { unchecked } from "../collections/definitions/Collection.ts"
import { makeWarn } from "../common/events.ts"
import { refuseWhileRestoring } from "../common/isRestoring.ts"
import { makeDatabase } from "../database/Database.ts"
import { clusterLeaseMs, embeddedLeaseMs } from "../database/leases.ts"
import { queue } from "../queues/queue.ts"

export const openQueueControl: OpenQueueControl = async ({ isEmbedded, store }, name) => {
  const definition = queue(name, { value: unchecked() })
  await refuseWhileRestoring(store, name)
  const db = makeDatabase(store, { leaseMs: isEmbedded ? embeddedLeaseMs : clusterLeaseMs, onEvent: makeWarn() })
  const close = async (): Promise<void> => {
    // The database alone would wait for all batches of a `resendAll` that the user has interrupted.
    await Promise.all([db.close(), store.close()])
  }
  return { ...db.in(definition), close }
}
