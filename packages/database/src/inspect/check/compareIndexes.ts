/** Checks all index entries of a collection and then all rows, while programs write. Each page is one short transaction. */
import {
  allIndexesOf,
  expiriesBetween,
  type Range,
  type Row,
  restOf,
  rowKeyOf,
  rowsOf,
  shapeKey,
  tuplesWith
} from "../../format/layout.ts"
import { msOf } from "../../format/timestamps.ts"
import type { IndexFault, IndexReport } from "./IndexReport.ts"
import { type CheckTransaction, PageCheck, type Pair } from "./PageCheck.ts"
import type { Suspects } from "./Suspects.ts"

const examplesMax = 100
/** The limits of a page. A page ends when it reaches any of them. */
const pageMax = { pairs: 128, keys: 4_096, bytes: 4 * 2 ** 20 }

export interface CompareOptions<Txn> {
  readonly repair: boolean
  /** Limits the check to these stored keys, and to the rows and entries that belong to them. */
  readonly suspects?: Suspects | undefined
  /**
   * An extra check for the faults that only the program's schema can reveal. It is called for each readable row that
   * has not expired.
   */
  readonly checkAsRead?: (txn: Txn, packed: Uint8Array, row: Row) => Promise<ReadonlyArray<IndexFault>>
}

/**
 * Checks a collection, and repairs it if requested. In the result, `undecided` counts the rows that cannot be judged
 * without `checkAsRead`.
 */
export const compareIndexes = async <Txn extends CheckTransaction>(
  transaction: <A>(body: (txn: Txn) => Promise<A>) => Promise<A>,
  collection: string,
  { checkAsRead, repair, suspects }: CompareOptions<Txn>
): Promise<IndexReport & { readonly undecided: number }> => {
  const counts = { faults: 0, repaired: 0, undecided: 0 }
  let examples: ReadonlyArray<IndexFault> = []
  type Visit = (check: PageCheck, pair: Pair, txn: Txn) => Promise<void>

  const checkPage = async (txn: Txn, range: Range, limit: number, visit: Visit) => {
    const shape = await txn.get(shapeKey(collection))
    if (shape === undefined) return undefined
    const check = new PageCheck(txn, collection, shape, msOf(await txn.timestamp()), repair)
    const { work } = check
    let last: Uint8Array | undefined
    let count = 0
    for (const pair of await txn.scan({ ...range, limit }).toArray()) {
      await visit(check, pair, txn)
      last = pair[0]
      count += 1
      work.bytes += pair[1].length
      if (work.keys >= pageMax.keys || work.bytes >= pageMax.bytes) break
    }
    // Rewrite the shape after a repair, so that the transaction conflicts if an index has been added or dropped
    // meanwhile.
    if (check.faults.some(({ isRepaired }) => isRepaired)) txn.put(shapeKey(collection), shape)
    return last && { check, count, rest: restOf(range, last) }
  }

  /**
   * Visits the keys of `all` page by page, and returns their number. With `suspects`, only the suspect part is visited,
   * unless a `related` range has a suspect key, which can belong to any key of `all`.
   */
  const checkAll = async (all: Range, related: ReadonlyArray<Range>, visit: Visit): Promise<number> => {
    const needed = !suspects || related.some(suspects.within) ? all : suspects.within(all)
    if (needed === undefined) return 0
    let range = needed
    for (let limit = 1, visited = 0; ;) {
      let attempts = 0
      // After a conflict, retry with a page of one key, so that constantly changing rows cannot stall the check.
      const page = await transaction((txn) => checkPage(txn, range, attempts++ === 0 ? limit : 1, visit))
      if (page === undefined) return visited
      const { faults, undecided } = page.check
      counts.faults += faults.length
      counts.repaired += faults.filter(({ isRepaired }) => isRepaired).length
      counts.undecided += undecided
      examples = [...examples, ...faults]
        .sort((a, b) => Number(a.isRepaired) - Number(b.isRepaired))
        .slice(0, examplesMax)
      visited += page.count
      limit = Math.min(2 * page.count, pageMax.pairs)
      range = page.rest
    }
  }

  const head = rowsOf(collection)
  const [allRows, allEntries] = [tuplesWith(head), tuplesWith(allIndexesOf(collection))]
  const entries = await checkAll(allEntries, [allRows], async (check, pair) => {
    if (!suspects || suspects.has(pair[0]) || suspects.has(rowKeyOf(collection, pair[1]))) await check.checkEntry(pair)
  })
  const derived = [allEntries, tuplesWith(shapeKey(collection)), expiriesBetween(0, Number.POSITIVE_INFINITY)]
  const rows = await checkAll(allRows, derived, async (check, [key, bytes], txn) => {
    const packed = key.subarray(head.length)
    if (suspects && !suspects.has(key) && !check.keysOfRow(packed, bytes).some(suspects.has)) return
    const row = await check.checkRow(packed, bytes)
    if (row === undefined) return
    if (checkAsRead === undefined) await check.checkGaps(packed, row)
    else check.faults.push(...(await checkAsRead(txn, packed, row)))
  })
  return { collection, rows, entries, ...counts, examples }
}
