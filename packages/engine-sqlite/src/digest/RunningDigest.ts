/**
 * Keeps the digests up to date while one connection changes rows. Each transaction goes through `begin` and `commit`,
 * so rows and digests change atomically, and no crash can make them differ.
 *
 * Ranges are split and merged in a separate transaction after the commit, because a split reads rows that the write has
 * not touched. If a page of those rows is unreadable, SQLite refuses to commit, and the write itself must not fail for
 * that reason.
 */

import type { ColumnFamily } from "@reefkv/engine"
import { compareBytes, successor } from "@reefkv/engine"
import type { Database } from "better-sqlite3"
import { countCommit, countedTransaction } from "../file/commitCounter.ts"
import type { Boundaries } from "./Boundaries.ts"
import { type DigestStatements, DigestTable } from "./DigestTable.ts"
import {
  addTotals,
  type FamilyRange,
  type Finding,
  findingOf,
  findingOfError,
  firstKey,
  isCounted,
  mismatched,
  noRows,
  type RangeDigest,
  taggedFamilies,
  unknown
} from "./RangeDigest.ts"
import { isUndersized, RangeSizes, sizeOf } from "./RangeSizes.ts"

/** The state that the engine passes to the writer. */
export interface DigestContext {
  readonly boundaries: Boundaries
  /**
   * The writer records these mismatches in the file. A later range delete can then clear exactly the keys that it
   * covers.
   */
  readonly mismatches: ReadonlyArray<FamilyRange>
}

const contains = ({ cf, end, start }: FamilyRange, family: ColumnFamily, key: Uint8Array): boolean =>
  cf === family && (end === undefined || compareBytes(key, end) < 0) && compareBytes(key, start) >= 0

export class RunningDigest {
  /** Mismatches and unreadable ranges that the writer has found. The caller empties the array. */
  readonly found: Array<Finding> = []
  private readonly db: Database
  private readonly table: DigestTable
  private readonly sizes: RangeSizes
  private mismatches: ReadonlyArray<FamilyRange> = []
  private isComplete = true
  /** True between the transactions of a bulk load. The digests have no header during that time. */
  private isLoading = false
  /**
   * The digest range that contains the last changed key, and the changes to its totals that are not in the table yet.
   * Buffering them pays off because keys mostly arrive in order.
   */
  private current: RangeDigest | undefined
  private readonly change = { ...noRows }
  /** Ranges that this transaction has made too large or too small. */
  private readonly due: Array<FamilyRange> = []
  /**
   * The range up to which `buildNext` has got. The only `unknown` ranges before it are ranges that could not be read.
   */
  private built: FamilyRange | undefined

  constructor(db: Database, statements: DigestStatements) {
    this.db = db
    this.table = new DigestTable(db, statements)
    this.sizes = new RangeSizes(this.table)
  }

  setContext({ boundaries, mismatches }: DigestContext): void {
    this.sizes.boundaries = boundaries
    this.mismatches = mismatches
  }

  /** Begins a write transaction. If `begin` or any later call throws, the caller must call `rollback`. */
  begin(): void {
    this.db.exec("BEGIN IMMEDIATE")
    const header = this.table.header()
    if (header !== undefined) {
      this.isComplete = header.isComplete
      const cause = this.table.headerMismatch(header)
      if (cause !== undefined) this.report(findingOf({ cf: "raft", start: firstKey, end: undefined }, cause))
    } else if (!this.isLoading) this.startAnew()
    for (const range of this.mismatches) this.flag(range)
    this.mismatches = []
  }

  /** Resets the digests of a file that an older release has created or written to. */
  private startAnew(): void {
    this.table.reset()
    const filled = taggedFamilies.filter((cf) => this.table.keyAfter(cf, firstKey, 0) !== undefined)
    for (const cf of filled) this.table.put({ cf, start: firstKey, end: undefined, ...noRows, rows: unknown })
    this.isComplete = filled.length === 0
    this.built = undefined
  }

  /** Notes that a row was added to the file (1) or removed from it (-1). */
  count(cf: ColumnFamily, key: Uint8Array, bytes: number, weight: number, sign: 1 | -1): void {
    if (this.current === undefined || !contains(this.current, cf, key)) {
      this.writeCurrent()
      this.current = this.table.at(cf, key)
    }
    const { change } = this
    change.rows += sign
    change.bytes += sign * bytes
    change.sum = (change.sum + sign * weight) >>> 0
  }

  private writeCurrent(): void {
    const { change, current } = this
    if (current !== undefined && isCounted(current)) {
      addTotals(current, change, 1)
      const hasShrunk = change.rows < 0 && isUndersized(current)
      if (this.put(current) && (hasShrunk || this.sizes.needsSplit(current))) this.due.push(current)
    }
    this.forgetCurrent()
  }

  private forgetCurrent(): void {
    this.current = undefined
    Object.assign(this.change, noRows)
  }

  /**
   * Stores a digest from which rows may have been subtracted. If its totals have become negative, records a mismatch
   * instead and returns false.
   */
  private put(digest: RangeDigest): boolean {
    const isPossible = digest.rows >= 0 && digest.bytes >= 0
    this.table.put(isPossible ? digest : { ...digest, rows: mismatched })
    if (!isPossible) this.found.push(findingOf(digest, "the file had rows that were deleted before"))
    return isPossible
  }

  /**
   * Updates the digests for a range deletion, and must be called before the rows are deleted. The deleted range gets a
   * new, empty digest, regardless of its previous digests.
   */
  deleteRange(deleted: FamilyRange): void {
    this.writeCurrent()
    const { cf, end, start } = deleted
    const first = this.table.at(cf, start)
    const last = end === undefined ? undefined : this.table.at(cf, end)
    const hasHead = compareBytes(first.start, start) < 0
    if (hasHead && isCounted(first) && end !== undefined && contains(first, cf, end)) {
      // The digest is not split, because that would require reading the remaining rows on both sides.
      this.keep(first, deleted)
      return
    }
    this.table.delete(deleted)
    if (hasHead) this.keep(first, { cf, start, end: first.end })
    this.table.put({ ...deleted, ...noRows })
    this.due.push(deleted)
    if (last !== undefined && end !== undefined && compareBytes(last.start, end) < 0)
      this.keep({ ...last, start: end }, { cf, start: last.start, end })
  }

  /** Stores `digest` after subtracting the rows that are in `deleted`. */
  private keep(digest: RangeDigest, deleted: FamilyRange): void {
    if (!isCounted(digest)) this.table.put(digest)
    else {
      addTotals(digest, this.table.measure(deleted), -1)
      if (this.put(digest)) this.due.push(digest)
    }
  }

  private flag(range: FamilyRange): void {
    for (const digest of this.table.overlapping(range))
      if (digest.rows !== mismatched) this.table.put({ ...digest, rows: mismatched })
  }

  private report(mismatch: Finding): void {
    this.flag(mismatch)
    this.found.push(mismatch)
  }

  /**
   * Writes the header and commits. Make all changes to `store_info` first, because they trigger the deletion of the
   * header.
   */
  commit(): void {
    this.writeCurrent()
    this.table.putHeader(this.isComplete)
    countCommit(this.db)
    this.db.exec("COMMIT")
    this.resize()
  }

  rollback(): void {
    this.forgetCurrent()
    this.due.length = 0
    // After some failures SQLite has already rolled back.
    if (this.db.inTransaction) this.db.exec("ROLLBACK")
  }

  /**
   * Commits a part of a bulk load without a header; `endLoad` writes the header. The header must be absent because an
   * older release can continue an interrupted load. That release neither updates the digests nor runs the trigger that
   * deletes the header.
   */
  commitLoaded(): void {
    this.writeCurrent()
    this.table.deleteHeader()
    countCommit(this.db)
    this.db.exec("COMMIT")
    this.isLoading = true
    this.resize()
  }

  /** Writes the header after `commitLoaded`. */
  endLoad(): void {
    if (this.isLoading) countedTransaction(this.db, () => this.table.putHeader(this.isComplete))
    this.isLoading = false
  }

  private resize(): void {
    const due = this.due.splice(0)
    while (due.length > 0) {
      let at = 0
      const failed = this.reading((read) => {
        for (; at < due.length; at++) {
          const digest = read(this.table.at(due[at]!.cf, due[at]!.start))
          if (!isCounted(digest)) continue
          const difference = this.sizes.needsSplit(digest) ? this.sizes.split(digest) : undefined
          if (difference !== undefined) this.report(findingOf(digest, difference))
          else if (isUndersized(digest) && !this.sizes.needsSplit(digest)) this.sizes.merge(digest)
        }
      })
      if (failed === undefined) return
      due.splice(Math.min(at, due.length - 1), 1)
    }
  }

  /**
   * Computes the missing digests for about `stepRanges` ranges of the usual size. Returns false if all ranges have a
   * digest now, apart from unreadable ranges. The next call then retries the unreadable ranges.
   */
  buildNext(stepRanges: number): boolean {
    this.begin()
    this.commit()
    if (this.isComplete) return false
    let { built } = this
    const failed = this.reading((read) => {
      const digest = this.table.firstUnknown(built)
      built = digest
      if (digest === undefined) return this.table.putHeader(this.table.firstUnknown(undefined) === undefined)
      let left = stepRanges
      for (const piece of this.sizes.piecesOf(read(digest))) {
        this.table.put(piece)
        if (piece.end === digest.end || piece.end === undefined) return
        left -= Math.max(1 / 16, sizeOf(piece))
        if (left <= 0) return this.table.put({ ...digest, start: piece.end })
      }
    })
    this.built = failed === undefined ? built : { ...failed, start: successor(failed.start) }
    return this.built !== undefined
  }

  /**
   * Runs a transaction that changes only digests. `work` must pass each range to `read` before reading the range's
   * rows. If a read hits a corrupt page, the transaction is rolled back, and the range is reported and returned. An
   * unreadable range keeps its digest.
   */
  private reading(work: (read: (digest: RangeDigest) => RangeDigest) => void): FamilyRange | undefined {
    let last: RangeDigest | undefined
    // Increment the commit counter first, so that an error on the counter's page is not blamed on a range.
    const transaction = this.db.transaction((run: () => void) => {
      countCommit(this.db)
      run()
    }).immediate
    try {
      transaction(() =>
        work((digest) => {
          last = digest
          return digest
        })
      )
      return undefined
    } catch (cause) {
      if (last === undefined) throw cause
      const finding = findingOfError(last, cause)
      if (finding.isUnreadable) this.found.push(finding)
      else transaction(() => this.report(finding))
      return finding
    }
  }
}
