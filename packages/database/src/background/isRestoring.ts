/**
 * Keeps background work from running in a database that is being restored, whose keys are from different points in
 * time. Without this check, an index could lose entries:
 *
 * 1. The restore writes a row with a TTL that has passed, and its index entries.
 * 2. A program deletes the expired row with its entries.
 * 3. The restore replays the write that removed the TTL. That write changed no index entry, so the row now has none.
 *
 * The check needs no lock, because a restore begins only in an empty database, and marks the database before its first
 * write. Background work first reads a key, then checks that the mark is absent, and only then begins its transactions.
 * At that point any restore that wrote the key has ended, and no other restore can begin.
 */
import type { Kv } from "@reefkv/client"
import type { ByteStore } from "@reefkv/client/facade"
import { restoreChecks } from "@reefkv/client/internal"
import { errorIn } from "../errors/errors.ts"

/**
 * Returns whether a restore is unfinished. The result false stays valid only if the caller has seen a key of the
 * database before this call.
 */
export const isRestoring = async ({ txnClient }: ByteStore & Partial<Pick<Kv, "txnClient">>): Promise<boolean> =>
  (await (txnClient && restoreChecks.get(txnClient.watch))?.()) === true

export const refuseWhileRestoring = async (store: ByteStore, where: string): Promise<void> => {
  if (!(await isRestoring(store))) return
  throw errorIn(where, "the restore of this database is not finished. Wait for it, or run it again", "refused")
}
