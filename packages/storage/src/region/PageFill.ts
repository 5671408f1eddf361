/**
 * How much of a `PageLimit` the rows of one reply have used. A page ends with the row that fills it, so it has at least one.
 *
 * Values of the default family are read after their keys, several at a time. If they alone fill the page, the rows behind
 * the last one are dropped again. Keys and short values only end the search for more rows: dropping rows for their sake
 * could leave very few. A page is therefore below twice its limit, plus one row.
 */
import type { kvrpcpb } from "@reefkv/wire"

/** An integer, which is faster to count down than Infinity. No reply is as large. */
const unlimitedBytes = 2 ** 31 - 1

export class PageFill {
  private left: number
  private leftForLate: number

  /** Without a limit the page is never full. */
  constructor(limit?: kvrpcpb.PageLimit) {
    this.left = limit === undefined || limit.bytes === 0 ? unlimitedBytes : limit.bytes
    this.leftForLate = this.left
  }

  /** No further row may be added, and the reply must have a `PageCut`. */
  get isFull(): boolean {
    return this.left <= 0
  }

  add(bytes: number): void {
    this.left -= bytes
  }

  /** For a value that was read after its key. Returns false if the rows behind it must be dropped. */
  addLate(bytes: number): boolean {
    this.left -= bytes
    this.leftForLate -= bytes
    return this.leftForLate > 0
  }

  /** For the reply to a scan. */
  get cut(): kvrpcpb.PageCut | undefined {
    return this.isFull ? { keys: 0 } : undefined
  }
}
