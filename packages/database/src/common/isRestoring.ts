/**
 * Keeps background work away from a database that is being restored, whose keys are of different moments. Otherwise:
 *
 * 1. The restore writes a row with a TTL that has passed, and its index entries.
 * 2. A program deletes the expired row with its entries.
 * 3. The restore replays the write that removed the TTL. That write changed no entry, so the row has none.
 *
 * A restore begins only in an empty database, and marks it before the first write. So this order needs no lock: see a key, find
 * no mark, and only then begin the transactions of the work. Any restore that wrote the key has ended, and no other can begin.
 */
import type { Kv } from "@reefkv/client"
import type { ByteStore } from "@reefkv/client/facade"
import { restoreChecks } from "@reefkv/client/internal"
import { errorIn } from "./errors.ts"

/** The answer false stays valid only if the caller has seen a key of the database before this call. */
export const isRestoring = async ({ txnClient }: ByteStore & Partial<Pick<Kv, "txnClient">>): Promise<boolean> =>
  (await (txnClient && restoreChecks.get(txnClient.watch))?.()) === true

export const refuseWhileRestoring = async (store: ByteStore, where: string): Promise<void> => {
  if (!(await isRestoring(store))) return
  throw errorIn(where, "the restore of this database is not finished. Wait for it, or run it again", "refused")
}
