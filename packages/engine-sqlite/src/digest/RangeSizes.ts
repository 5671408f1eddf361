/** Splits and merges the ranges of digests, so that each is quick to check and lies within one region. */
import { compareBytes, equalBytes, successor } from "@reefkv/engine"
import { type Boundaries, boundaryFrom, packBoundaries } from "./Boundaries.ts"
import type { DigestTable } from "./DigestTable.ts"
import {
  addTotals,
  differenceOf,
  type FamilyRange,
  isCounted,
  noRows,
  type RangeDigest,
  type Totals
} from "./RangeDigest.ts"

/**
 * The usual size of a range, which new ranges get. A range is split above twice this size, and merged below a quarter
 * of it.
 */
const usualRows = 512
const usualBytes = 2 * 1024 * 1024

/** Returns the size of a range as a multiple of the usual size. */
export const sizeOf = ({ bytes, rows }: Totals): number => Math.max(rows / usualRows, bytes / usualBytes)

const isOversized = (totals: Totals): boolean => totals.rows > 1 && sizeOf(totals) > 2
export const isUndersized = (totals: Totals): boolean => sizeOf(totals) < 1 / 4

/** Returns the lower of two end keys. Undefined stands for +∞. */
export const lower = (a: Uint8Array | undefined, b: Uint8Array | undefined): Uint8Array | undefined =>
  a === undefined || (b !== undefined && compareBytes(b, a) <= 0) ? b : a

export class RangeSizes {
  boundaries: Boundaries = packBoundaries([])
  private readonly table: DigestTable

  constructor(table: DigestTable) {
    this.table = table
  }

  needsSplit(digest: RangeDigest): boolean {
    return isOversized(digest) || this.endInRegion(digest) !== digest.end
  }

  /**
   * Reads the rows, and replaces the digest by those of smaller ranges. If the rows do not match the digest, returns
   * the difference and changes nothing, because digests computed from damaged rows would hide the damage.
   */
  split(digest: RangeDigest): string | undefined {
    const pieces = [...this.piecesOf(digest)]
    const found = { ...noRows }
    for (const piece of pieces) addTotals(found, piece, 1)
    const difference = differenceOf(digest, found)
    if (difference === undefined) for (const piece of pieces) this.table.put(piece)
    return difference
  }

  /** Merges a small range into the preceding range, if both are in the same region and the result is not too large. */
  merge(digest: RangeDigest): void {
    const { cf, start } = digest
    const boundary = boundaryFrom(this.boundaries, cf, start)
    if (start.length === 0 || (boundary !== undefined && equalBytes(boundary, start))) return
    const merged = this.table.before(cf, start)
    if (!isCounted(merged)) return
    addTotals(merged, digest, 1)
    if (digest.rows > 0 && sizeOf(merged) > 1) return
    this.table.delete(digest)
    this.table.put(merged)
  }

  /** Divides a range into pieces of the usual size, and computes their digests from the rows in the file. */
  *piecesOf({ cf, end, start }: FamilyRange): Generator<RangeDigest> {
    for (let rest: FamilyRange = { cf, start, end }; ;) {
      const piece = this.firstPiece(rest)
      yield piece
      if (piece.end === end || piece.end === undefined) return
      rest = { cf, start: piece.end, end }
    }
  }

  /**
   * Returns the digest of the first piece of `range`. If the piece covers all of `range`, its `end` is the same object
   * as `range.end`.
   */
  firstPiece(range: FamilyRange): RangeDigest {
    const { cf, start } = range
    const limit = this.endInRegion(range)
    for (let count = usualRows; ;) {
      const end = lower(this.table.keyAfter(cf, start, count), limit)
      const totals = this.table.measure({ cf, start, end })
      if (count === 1 || !isOversized(totals)) return { cf, start, end, ...totals }
      count = Math.max(1, Math.floor(Math.min(count, totals.rows) / sizeOf(totals)))
    }
  }

  private endInRegion({ cf, end, start }: FamilyRange): Uint8Array | undefined {
    return lower(boundaryFrom(this.boundaries, cf, successor(start)), end)
  }
}
