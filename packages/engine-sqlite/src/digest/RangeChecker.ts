/** Compares the rows of `data.db` with their digests, in bounded steps. */
import { type ColumnFamily, compareBytes, isBytes, isSumOfKey, rowSum } from "@reefkv/engine"
import type { Database } from "better-sqlite3"
import { type DigestStatements, DigestTable } from "./DigestTable.ts"
import {
  differenceOf,
  type FamilyRange,
  type Finding,
  findingOf,
  findingOfError,
  firstKey,
  mismatched,
  type RangeDigest,
  unknown
} from "./RangeDigest.ts"
import { lower, RangeSizes, sizeOf } from "./RangeSizes.ts"

export interface CheckedStep {
  /** The key at which the next step starts, or undefined if the whole range has been checked. */
  readonly next: Uint8Array | undefined
  readonly found: ReadonlyArray<Finding>
}

/** The cost of checking an empty range, as a fraction of the cost of a range of the usual size. */
const emptyRangeSize = 1 / 16

export class RangeChecker {
  private readonly db: Database
  private readonly table: DigestTable
  private readonly sizes: RangeSizes
  /**
   * The keys of the long rows in the current range whose value fails its checksum. A corrupt key sets `hasCorruptKey`
   * instead.
   */
  private corruptKeys: Array<Uint8Array> = []
  private hasCorruptKey = false

  /** `db` must have no open transaction during a step. */
  constructor(db: Database, statements: DigestStatements) {
    this.db = db
    this.table = new DigestTable(db, statements)
    this.sizes = new RangeSizes(this.table)
    db.function("check_row", { directOnly: true }, (key: unknown, sum: unknown, value: unknown) => {
      if (!(isBytes(key) && typeof sum === "number" && isSumOfKey(sum, key))) this.hasCorruptKey = true
      else if (!(isBytes(value) && rowSum(key, value) === sum)) this.corruptKeys.push(key)
      return null
    })
  }

  /**
   * Checks the digests that overlap `range` in order, and stops after the equivalent of `stepRanges` ranges of the
   * usual size. A step reads the last commit, so it may run between the parts of a flush.
   */
  step(range: FamilyRange, stepRanges: number): CheckedStep {
    const found: Array<Finding> = []
    let start = range.start
    this.db.exec("BEGIN")
    try {
      const header = this.table.header()
      if (header === undefined) return { next: undefined, found }
      const cause = range.cf === "raft" ? this.table.headerMismatch(header) : undefined
      if (cause !== undefined) return { next: undefined, found: [findingOf(wholeFamily("raft"), cause)] }
      for (let left = stepRanges; range.end === undefined || compareBytes(start, range.end) < 0;) {
        if (left <= 0) return { next: new Uint8Array(start), found }
        let digest = this.table.at(range.cf, start)
        if (digest.rows === unknown) digest = { ...digest, start, end: lower(digest.end, range.end) }
        try {
          // Rows without a digest cannot be compared. Read them anyway, so that an unreadable range cannot pass.
          if (digest.rows === unknown) digest = this.sizes.firstPiece(digest)
          else found.push(...this.check(digest))
        } catch (cause) {
          found.push(findingOfError(digest, cause))
        }
        if (digest.end === undefined) break
        left -= Math.max(emptyRangeSize, sizeOf(digest))
        start = digest.end
      }
      return { next: undefined, found }
    } catch (cause) {
      // The digests are unreadable, so the remaining rows cannot be verified.
      return { next: undefined, found: [...found, findingOfError({ ...range, start }, cause)] }
    } finally {
      // Roll back instead of committing, because COMMIT throws after a read has hit a corrupt page.
      if (this.db.inTransaction) this.db.exec("ROLLBACK")
    }
  }

  /** Checks a whole range in one step. */
  mismatchesIn(range: FamilyRange): ReadonlyArray<Finding> {
    return this.step(range, Infinity).found.filter(({ isValue }) => !isValue)
  }

  private check(digest: RangeDigest): ReadonlyArray<Finding> {
    if (digest.rows === mismatched) return [findingOf(digest, "found by an earlier check")]
    this.corruptKeys = []
    this.hasCorruptKey = false
    const difference = differenceOf(digest, this.table.measure(digest, "checkedTotals"))
    const cause = difference ?? (this.hasCorruptKey ? "a key is corrupt" : undefined)
    if (cause !== undefined) return [findingOf(digest, cause)]
    return this.corruptKeys.map((key) => ({ ...findingOf({ ...digest, start: key }, "corrupt"), isValue: true }))
  }
}

export const wholeFamily = (cf: ColumnFamily): FamilyRange => ({ cf, start: firstKey, end: undefined })
