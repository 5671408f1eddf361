/** What collections do differently while another database may hold the archive of `restoreIfEmpty`. */
import type { KvTransaction } from "@reefkv/client/facade"
import { fillerKey } from "@reefkv/format"

/** No collection has an empty name, so this key never has a value. */
const unusedKey = fillerKey("")

/**
 * A standby can lack the newest rows. A `delete` or an `update` that finds no row would write nothing, and would be acknowledged
 * without asking for the archive. With one more mutation the transaction reaches the gate, and runs again on the current data.
 */
export const forceCommit = (txn: KvTransaction): void => txn.delete(unusedKey)
