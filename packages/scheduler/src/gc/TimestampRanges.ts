/**
 * Maps every key to a timestamp that only increases. Stores report timestamps for key ranges rather than for regions. A
 * report therefore stays true when its regions split, merge or change their leader, and no key is missed between the
 * reports of two stores.
 */
import { compareBytes, EMPTY } from "@reefkv/wire"

/** A key range with one timestamp. It reaches from `start` to the start of the next piece. */
interface Piece {
  readonly start: Uint8Array
  ts: bigint
}

interface Bounds {
  readonly startKey: Uint8Array
  readonly endKey: Uint8Array
}

export class TimestampRanges {
  /** The piece with the lowest timestamp. That timestamp is 0n until every key has been reported. */
  lowest: Readonly<Piece> = { start: EMPTY, ts: 0n }
  private pieces: ReadonlyArray<Piece> = [{ ...this.lowest }]

  /**
   * Raises each range to at least its timestamp. `ranges` must be sorted and must not overlap. An empty end key is +∞.
   */
  raise<Range extends Bounds>(ranges: ReadonlyArray<Range>, tsOf: (range: Range) => bigint): void {
    // Try to update the pieces in place first, because `merge` visits the pieces of all stores. That works for most
    // reports, which have the same bounds as the previous report.
    const unknown = ranges.filter((range) => !this.raiseInPlace(range, tsOf(range)))
    if (unknown.length > 0) this.merge(unknown, tsOf)
    this.lowest = { ...this.pieces.reduce((lowest, piece) => (piece.ts < lowest.ts ? piece : lowest)) }
  }

  /**
   * Raises the pieces that make up the range. Returns false, and changes nothing, if a bound of the range lies inside a
   * piece.
   */
  private raiseInPlace({ endKey, startKey }: Bounds, ts: bigint): boolean {
    const from = this.positionOf(startKey, 0)
    if (from === undefined) return false
    const to = endKey.length === 0 ? this.pieces.length : this.positionOf(endKey, from + 1)
    if (to === undefined) return false
    for (let at = from; at < to; at++) {
      const piece = this.pieces[at] as Piece
      if (piece.ts < ts) piece.ts = ts
    }
    return true
  }

  /** The position of the piece that starts at the key. The search begins at `first`, the most likely position. */
  private positionOf(key: Uint8Array, first: number): number | undefined {
    let high = this.pieces.length
    for (let low = first, at = first; low < high; at = (low + high) >>> 1) {
      const order = compareBytes((this.pieces[at] as Piece).start, key)
      if (order === 0) return at
      if (order < 0) low = at + 1
      else high = at
    }
    return undefined
  }

  private merge<Range extends Bounds>(ranges: ReadonlyArray<Range>, tsOf: (range: Range) => bigint): void {
    const reported = ranges.flatMap((range): ReadonlyArray<Piece> => {
      const piece = { start: range.startKey, ts: tsOf(range) }
      return range.endKey.length === 0 ? [piece] : [piece, { start: range.endKey, ts: 0n }]
    })
    const merged: Array<Piece> = []
    let oldTs = 0n
    let newTs = 0n
    for (let i = 0, j = 0; i < this.pieces.length || j < reported.length;) {
      const old = this.pieces[i]
      const next = reported[j]
      const order = old === undefined ? 1 : next === undefined ? -1 : compareBytes(old.start, next.start)
      const { start } = (order <= 0 ? old : next) as Piece
      if (order <= 0) oldTs = (this.pieces[i++] as Piece).ts
      // The end of one range can be the start of the next.
      while (order >= 0 && j < reported.length && compareBytes((reported[j] as Piece).start, start) === 0) {
        newTs = (reported[j++] as Piece).ts
      }
      const ts = oldTs > newTs ? oldTs : newTs
      // Copy a reported key, because it is a view that would keep its whole request in memory.
      if (merged.at(-1)?.ts !== ts) merged.push({ start: order <= 0 ? start : start.slice(), ts })
    }
    this.pieces = merged
  }
}

export const areInOrder = (ranges: ReadonlyArray<Bounds>): boolean =>
  ranges.every(({ endKey, startKey }, i) => {
    const before = ranges[i - 1]
    if (before !== undefined && (before.endKey.length === 0 || compareBytes(before.endKey, startKey) > 0)) return false
    return endKey.length === 0 || compareBytes(startKey, endKey) < 0
  })
