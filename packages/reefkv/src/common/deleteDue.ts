/**
 * Works through a list of expiries, in small transactions. All collections or counters share the list. A store shows a client only the
 * entries of its rights, but a client that may read all keys also sees entries that it may not delete. It leaves them to other programs.
 */
import type { ByteStore, KvTransaction } from "@reefkv/client/facade"
import { msOf, type Range, restOf } from "@reefkv/format"
import { isOutsideRights } from "./errors.ts"
import { pageBytesMax } from "./PageSize.ts"

/** The most entries in one transaction. */
const pageEntries = 64
/** A run ends after it was denied the entries of so many owners. */
const deniedOwnersMax = 256

export interface ExpiryList {
  readonly between: (fromMs: number, toMs: number) => Range
  /** The name by which the right for an entry is given. */
  readonly ownerOf: (entry: Uint8Array) => string
  /** Deletes the entry and what has expired with it. Returns how many bytes it has read for that. */
  readonly remove: (txn: KvTransaction, entry: Uint8Array, value: Uint8Array) => number | Promise<number>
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
  /** Set by the first denial. From then on each transaction has the entries of one `owner`, so a denial tells which one it is. */
  let denied: Set<string> | undefined
  let owner: string | undefined
  /** Returns the last entry that is done, or undefined at the end of the range. */
  const deletePage = async (txn: KvTransaction): Promise<Uint8Array | undefined> => {
    owner = undefined
    const page = await txn.scan({ ...range, limit: pageEntries }).toArray()
    let bytes = 0
    for (const [at, [entry, value]] of page.entries()) {
      if (denied !== undefined) {
        const next = list.ownerOf(entry)
        if (denied.has(next)) continue
        if (owner !== undefined && next !== owner) return page[at - 1]?.[0]
        owner = next
      }
      bytes += entry.length + (await list.remove(txn, entry, value))
      if (bytes >= pageBytesMax) return entry
    }
    return page.length < pageEntries ? undefined : page.at(-1)?.[0]
  }
  do {
    try {
      const last = await store.transaction(deletePage)
      if (last === undefined) return untilMs
      range = restOf(range, last)
    } catch (error) {
      if (!isOutsideRights(error)) throw error
      if (denied === undefined) denied = new Set()
      else if (owner === undefined || denied.add(owner).size >= deniedOwnersMax) return untilMs
    }
  } while (!isEnded())
  return fromMs
}
