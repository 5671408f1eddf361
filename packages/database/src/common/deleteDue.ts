/**
 * Works through a list of expiries, in small transactions. All collections or counters share the list. A store shows a client only the
 * entries of its rights, but a client that may read all keys also sees entries that it may not delete. It leaves them to other programs.
 * An entry or a row that cannot be read fails the run, but only after the entries of all other owners are deleted.
 */

import type { ByteStore, KvTransaction } from "@reefkv/client/facade"
import { msOf, type Range, restOf } from "@reefkv/format"
import { isOutsideRights, KvError } from "./errors.ts"
import { isRestoring } from "./isRestoring.ts"
import { pageBytesMax } from "./PageSize.ts"

/** The most entries in one transaction. */
const pageEntries = 64
/** A run ends after it has had to skip the entries of so many owners. */
const skippedOwnersMax = 256

export interface ExpiryList {
  readonly between: (fromMs: number, toMs: number) => Range
  /** The name by which the right for an entry is given. */
  readonly ownerOf: (entry: Uint8Array) => string
  /** Deletes the entry and what has expired with it. Returns how many bytes it has read for that. */
  readonly remove: (txn: KvTransaction, entry: Uint8Array, value: Uint8Array) => number | Promise<number>
}

const ownerIn = (list: ExpiryList, entry: Uint8Array): string => {
  try {
    return list.ownerOf(entry)
  } catch {
    // No owner has the empty name. `remove` reports what is wrong with the entry.
    return ""
  }
}

/** Deletes what has expired since `fromMs`. Returns the time up to which it has done so. */
export const deleteDue = async (
  store: ByteStore,
  list: ExpiryList,
  fromMs: number,
  isEnded: () => boolean
): Promise<number> => {
  const snapshot = store.snapshot()
  const untilMs = msOf(await snapshot.timestamp())
  let range = list.between(fromMs, untilMs)
  try {
    if ((await snapshot.scan({ ...range, limit: 1 }).toArray()).length === 0) return untilMs
  } catch (error) {
    // Stores of earlier releases show the list only to clients that may read all of it.
    if (isOutsideRights(error)) return fromMs
    throw error
  }
  // A restore also writes entries that were due before `fromMs`.
  if (await isRestoring(store)) return 0
  /** Set by the first failure. From then on each transaction has the entries of one `owner`, so a failure tells which one it is. */
  let skipped: Set<string> | undefined
  let damage: { readonly error: unknown } | undefined
  let owner: string | undefined
  /** Returns the last entry that is done, or undefined at the end of the range. */
  const deletePage = async (txn: KvTransaction): Promise<Uint8Array | undefined> => {
    owner = undefined
    const page = await txn.scan({ ...range, limit: pageEntries }).toArray()
    let bytes = 0
    for (const [at, [entry, value]] of page.entries()) {
      if (skipped !== undefined) {
        const next = ownerIn(list, entry)
        if (skipped.has(next)) continue
        if (owner !== undefined && next !== owner) return page[at - 1]?.[0]
        owner = next
      }
      bytes += entry.length + (await list.remove(txn, entry, value))
      if (bytes >= pageBytesMax) return entry
    }
    return page.length < pageEntries ? undefined : page.at(-1)?.[0]
  }
  let isDone = false
  do {
    try {
      const last = await store.transaction(deletePage)
      if (last === undefined) isDone = true
      else range = restOf(range, last)
    } catch (error) {
      if (!isOutsideRights(error)) {
        if (error instanceof KvError && error.code !== "damaged") throw error
        damage ??= { error }
      }
      if (skipped === undefined) skipped = new Set()
      else isDone = owner === undefined || skipped.add(owner).size >= skippedOwnersMax
    }
  } while (!isDone && !isEnded())
  if (damage !== undefined) throw damage.error
  return isDone ? untilMs : fromMs
}
