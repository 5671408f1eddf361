/**
 * A timestamp for each key, which only rises. Stores report timestamps for ranges of keys and not for regions. So a report stays
 * true when its regions split, merge or get another leader, and no key is missed between the reports of two stores.
 */
import { compareBytes, EMPTY } from "@reefkv/wire"

/** From `start` to the start of the next one. */
interface Piece {
  readonly start: Uint8Array
  readonly ts: bigint
}

export class TimestampRanges {
  /** The piece with the lowest timestamp; 0n until every key has one. */
  lowest: Piece = { start: EMPTY, ts: 0n }
  private pieces: ReadonlyArray<Piece> = [this.lowest]

  /** `ranges` must be in order and must not overlap. An empty end is +∞. */
  raise<Range extends { readonly startKey: Uint8Array; readonly endKey: Uint8Array }>(
    ranges: ReadonlyArray<Range>,
    tsOf: (range: Range) => bigint
  ): void {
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
    this.lowest = merged.reduce((lowest, piece) => (piece.ts < lowest.ts ? piece : lowest))
  }
}

export const areInOrder = (
  ranges: ReadonlyArray<{ readonly startKey: Uint8Array; readonly endKey: Uint8Array }>
): boolean =>
  ranges.every(({ endKey, startKey }, i) => {
    const before = ranges[i - 1]
    if (before !== undefined && (before.endKey.length === 0 || compareBytes(before.endKey, startKey) > 0)) return false
    return endKey.length === 0 || compareBytes(startKey, endKey) < 0
  })
