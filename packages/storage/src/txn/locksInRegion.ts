/** The locks in a range of a region, for commands that find their keys by the transaction. */
import type { ReadView } from "@reefkv/engine"
import { type KeyRange, nextKey } from "@reefkv/wire"
import type { FoundKeys } from "../command/Command.ts"
import type { LockRecord } from "../mvcc/LockRecord.ts"
import { decodeStoredLock, locksIn } from "../mvcc/SharedLocks.ts"
import { sweepBytesMax } from "../region/sizeLimits.ts"
import type { StorageConfig } from "../StorageConfig.ts"

/** Locks that are handled in one proposal. Source: tikv `RESOLVE_LOCK_BATCH_SIZE`. */
const locksAtOnce = 256
/** Locks that are looked at in one event-loop tick. */
const searchedAtOnce = 4_096

export const keysLockedBy =
  (config: StorageConfig, isMeant: (lock: LockRecord) => boolean) =>
  (view: ReadView, range: KeyRange): FoundKeys => {
    const keys: Array<Uint8Array> = []
    let seen = 0
    let bytesLeft = sweepBytesMax(config)
    let last: Uint8Array | undefined
    view.scan("lock", { ...range, limit: searchedAtOnce }, (key, bytes) => {
      seen++
      last = key
      if (locksIn(decodeStoredLock(bytes)).some(isMeant)) {
        keys.push(key)
        // Its end writes the key to each of the three families at most, and the value that is in the lock.
        bytesLeft -= 3 * key.length + bytes.length
      }
      return keys.length < locksAtOnce && bytesLeft > 0
    })
    const isCut = seen >= searchedAtOnce || keys.length >= locksAtOnce || bytesLeft <= 0
    return { keys, rest: isCut && last !== undefined ? { start: nextKey(last), end: range.end } : undefined }
  }
