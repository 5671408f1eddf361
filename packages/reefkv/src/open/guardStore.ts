import type { Kv } from "@reefkv/client"
import { guardRestores, runCall } from "@reefkv/client"

/** Makes the store refuse calls while it is half restored. It still opens, so that `db.restore` can continue. */
export const guardStore = ({ client, txnClient }: Kv, waitMs?: number) =>
  runCall(guardRestores({ raw: client, txn: txnClient }, waitMs))
