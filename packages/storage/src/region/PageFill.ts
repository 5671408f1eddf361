/**
 * Tracks how much of a `PageLimit` the rows of one reply have used. A page ends with the row that fills it, so it has
 * at least one row.
 *
 * Long values are read from the `default` column family in batches, after their keys. If those values alone fill the
 * page, the rows after the value that filled it are dropped again. Keys and short values only stop the search for more
 * rows, because dropping rows on their account could leave very few. A page is therefore smaller than twice its limit
 * plus one row.
 */
import type { kvrpcpb } from "@reefkv/wire"

/**
 * The budget of a page without a limit. No reply is this large, and an integer is faster to count down than Infinity.
 */
const unlimitedBytes = 2 ** 31 - 1

export class PageFill {
  private left: number
  private leftForLate: number

  /** Without a limit the page is never full. */
  constructor(limit?: kvrpcpb.PageLimit) {
    this.left = limit === undefined || limit.bytes === 0 ? unlimitedBytes : limit.bytes
    this.leftForLate = this.left
  }

  /** True if no further row may be added. The reply must then have a `PageCut`. */
  get isFull(): boolean {
    return this.left <= 0
  }

  add(bytes: number): void {
    this.left -= bytes
  }

  /** Counts a value that was read after its key. Returns false if the rows after it must be dropped. */
  addLate(bytes: number): boolean {
    this.left -= bytes
    this.leftForLate -= bytes
    return this.leftForLate > 0
  }

  /** The `PageCut` for the reply to a scan, or undefined if the page is not full. */
  get cut(): kvrpcpb.PageCut | undefined {
    return this.isFull ? { keys: 0 } : undefined
  }
}
