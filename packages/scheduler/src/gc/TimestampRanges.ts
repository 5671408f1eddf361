/**
 * A timestamp for each key, which only rises. Stores report timestamps for ranges of keys and not for regions. So a report stays
 * true when its regions split, merge or get another leader, and no key is missed between the reports of two stores.
 */
import { compareBytes, EMPTY } from "@reefkv/wire"

/** A piece reaches from `start` to the start of the next piece. */
interface Piece {
  readonly start: Uint8Array
  ts: bigint
}

interface Bounds {
  readonly startKey: Uint8Array
  readonly endKey: Uint8Array
}

export class TimestampRanges {
  /** The piece with the lowest timestamp; 0n until every key has one. */
  lowest: Readonly<Piece> = { start: EMPTY, ts: 0n }
  private pieces: ReadonlyArray<Piece> = [{ ...this.lowest }]

  /** `ranges` must be in order and must not overlap. An empty end is +∞. */
  raise<Range extends Bounds>(ranges: ReadonlyArray<Range>, tsOf: (range: Range) => bigint): void {
    // `merge` visits the pieces of all stores. Most reports have the same bounds as the previous report, and do not need it.
    const unknown = ranges.filter((range) => !this.raiseInPlace(range, tsOf(range)))
    if (unknown.length > 0) this.merge(unknown, tsOf)
    this.lowest = { ...this.pieces.reduce((lowest, piece) => (piece.ts < lowest.ts ? piece : lowest)) }
  }

  /** False if a bound of the range is inside a piece. */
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
    for (let i = 0, j = 0; i < this.pieces.length || j < reported.length; ) {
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
      // A copy, because a reported key is a view of its whole request.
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
