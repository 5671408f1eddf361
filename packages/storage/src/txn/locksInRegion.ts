/** Finds the locks in a range of a region, for commands that select their keys by transaction. */
import type { ReadView } from "@reefkv/engine"
import { decodeMemcomparable, type KeyRange, nextKey } from "@reefkv/wire"
import type { CommandRequest, FoundKeys } from "../command/Command.ts"
import { type KeyFilter, setKeyFilter } from "../command/keyFilter.ts"
import type { Needs } from "../command/Needs.ts"
import type { StorageConfig } from "../command/StorageConfig.ts"
import { sweepBytesMax } from "../command/sizeLimits.ts"
import type { LockRecord } from "../mvcc/LockRecord.ts"
import { decodeStoredLock, locksIn } from "../mvcc/SharedLocks.ts"

/** The maximum number of locks in one proposal. Source: tikv `RESOLVE_LOCK_BATCH_SIZE`. */
const locksAtOnce = 256
/** The maximum number of locks that are scanned in one event-loop tick. */
const searchedAtOnce = 4_096

/**
 * Returns the access rights for a request that removes locks. A request with `keys` needs write access to them. A
 * request without keys covers the whole region, and is limited to the keys that its client may write.
 */
export const needsOfUnlock = (request: CommandRequest & { readonly keys: ReadonlyArray<Uint8Array> }): Needs =>
  request.keys.length > 0
    ? { right: "write", keys: request.keys }
    : { right: "write", isWholeRegion: true, showOnly: (filter) => setKeyFilter(request, filter) }

export const keysLockedBy =
  (config: StorageConfig, isMeant: (lock: LockRecord) => boolean, filter: KeyFilter | undefined) =>
  (view: ReadView, range: KeyRange): FoundKeys => {
    const keys: Array<Uint8Array> = []
    let seen = 0
    let bytesLeft = sweepBytesMax(config)
    let last: Uint8Array | undefined
    view.scan("lock", { ...range, limit: searchedAtOnce }, (key, bytes) => {
      seen++
      last = key
      const lock = locksIn(decodeStoredLock(bytes)).find(isMeant)
      if (lock !== undefined && (filter === undefined || filter(decodeMemcomparable(key), lock))) {
        keys.push(key)
        // Estimate the size of the writes. Resolving a lock writes its key to at most three column families, plus the
        // value that is in the lock.
        bytesLeft -= 3 * key.length + bytes.length
      }
      return keys.length < locksAtOnce && bytesLeft > 0
    })
    const isCut = seen >= searchedAtOnce || keys.length >= locksAtOnce || bytesLeft <= 0
    return { keys, rest: isCut && last !== undefined ? { start: nextKey(last), end: range.end } : undefined }
  }
