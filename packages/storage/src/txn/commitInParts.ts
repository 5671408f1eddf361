/**
 * Keeps a commit within the size of a Raft entry. Clients limit such a request by its keys alone, but each commit record
 * repeats the value from its lock, which can be wide.
 *
 * Invariant: the first part is proposed only if all keys can commit, and it contains the primary key if the request does.
 * The transaction is then committed, and locks that a failed later part leaves behind are resolved as usual.
 */
import { commandBytes } from "@reefkv/core"
import { equalBytes } from "@reefkv/wire"
import type { StorageConfig } from "../command/StorageConfig.ts"
import { type MvccKey, mvccKey } from "../mvcc/MvccKey.ts"
import type { MvccTxn } from "../mvcc/MvccTxn.ts"

const bytesOf = (writes: MvccTxn["writes"]): number => writes.reduce((sum, write) => sum + commandBytes(write), 0)

/**
 * Runs `commit` for the keys, and sets `txn.isPartial` if some are left for the next run. `commit` must write nothing for
 * a key that is already committed.
 */
export const commitInParts = (
  txn: MvccTxn,
  keys: ReadonlyArray<Uint8Array>,
  { valueMaxBytes }: StorageConfig,
  commit: (key: MvccKey) => void
): void => {
  const { writes } = txn
  for (const key of keys) commit(mvccKey(key))
  // Any entry can hold a value of the maximum size.
  if (bytesOf(writes) <= valueMaxBytes) return
  writes.length = 0
  const all = keys.map(mvccKey)
  const isPrimary = (key: MvccKey): boolean => {
    const lock = txn.lock(key)
    return lock?.startTs === txn.startTs && equalBytes(lock.primary, key.user)
  }
  let bytes = 0
  for (const key of [...all.filter(isPrimary), ...all.filter((one) => !isPrimary(one))]) {
    const before = writes.length
    commit(key)
    bytes += bytesOf(writes.slice(before))
    if (before > 0 && bytes > valueMaxBytes) {
      writes.length = before
      txn.isPartial = true
      return
    }
  }
}
