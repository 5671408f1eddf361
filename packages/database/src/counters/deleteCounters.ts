/** Deletes the counters with a prefix, page by page. */
import { checkOptions, type Store, type StoreTransaction, type WriteQueue } from "@reefkv/client"
import { afterPart } from "../calls/rowsChanged.ts"
import { errorIn } from "../errors/errors.ts"
import type { KeyPart } from "../format/key.ts"
import { type Range, restOf, tuplesWith } from "../format/layout.ts"
import { partsOf, storedKey } from "../store/storedKey.ts"
import { expiriesOf, removeCounter } from "./storedCounter.ts"

/** The most counters that one transaction deletes. Each has up to three keys. */
const countersAtOnce = 128

/** Returns the number of deleted counters that had not expired, so the result does not depend on the cleanup. */
export const deleteCounters = async (
  store: Store,
  writes: WriteQueue,
  options: { readonly prefix?: ReadonlyArray<KeyPart> | KeyPart } = {}
): Promise<number> => {
  checkOptions("deleteCounters", options, ["prefix"])
  const { prefix = [] } = options
  if (partsOf(prefix).length === 0) {
    throw errorIn("deleteCounters", 'the prefix must have at least one part, as in { prefix: ["visits"] }')
  }
  const deletePage = async (txn: StoreTransaction, range: Range) => {
    const page = await txn.scan({ ...range, limit: countersAtOnce }).toArray()
    const expiries = await expiriesOf(txn, page)
    let live = 0
    for (const [at, [packed, value]] of page.entries()) {
      if (await removeCounter(txn, packed, value, expiries[at])) live += 1
    }
    await writes.snapshots
    writes.checkNotGivenUp()
    const last = page[countersAtOnce - 1]
    return { live, rest: last && restOf(range, last[0]) }
  }
  let count = 0
  try {
    for (let rest: Range | undefined = tuplesWith(storedKey(prefix, "counter")); rest !== undefined;) {
      const range: Range = rest
      const deleted = await store.transaction((txn) => deletePage(txn, range))
      count += deleted.live
      rest = deleted.rest
    }
    return count
  } catch (error) {
    throw count === 0 ? error : afterPart(error, count, `${count} counters were deleted before that`)
  }
}
