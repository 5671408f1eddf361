/**
 * A merging iterator over the memtables' entries in a key range. It also reports whether the memtables hide a row of
 * the engine's files. A newer memtable hides the entries of older memtables that have the same key, or that lie in a
 * range it has deleted.
 */
import type { RowCursor } from "../RowCursor.ts"
import { compareBytes } from "../tree/node.ts"
import type { DeletedRange } from "./DeletedRanges.ts"
import type { FamilyTable } from "./FamilyTable.ts"
import type { WriteCursor } from "./SortedWrites.ts"

export class Overlay {
  /** The key of the current entry; undefined after the last one. */
  key: Uint8Array | undefined
  private current: WriteCursor | undefined
  private readonly memtables: ReadonlyArray<FamilyTable>
  private readonly cursors: ReadonlyArray<WriteCursor>
  private readonly reverse: boolean

  /**
   * Creates an overlay of `memtables`, which are ordered from newest to oldest. Returns undefined if they have no entry
   * or deleted range in `[start, end)`.
   */
  static of(
    memtables: ReadonlyArray<FamilyTable>,
    start: Uint8Array,
    end: Uint8Array | undefined,
    reverse: boolean
  ): Overlay | undefined {
    const overlay = new Overlay(memtables, start, end, reverse)
    return overlay.key === undefined && !memtables.some(({ ranges }) => ranges.count > 0 && ranges.meets(start, end))
      ? undefined
      : overlay
  }

  constructor(memtables: ReadonlyArray<FamilyTable>, start: Uint8Array, end: Uint8Array | undefined, reverse: boolean) {
    this.memtables = memtables
    this.reverse = reverse
    this.cursors = memtables.map((memtable) => memtable.cursor({ start, end, reverse }))
    this.settle()
  }

  /** The value of the current entry: `deleted` for a deleted key. */
  value(): Uint8Array {
    return this.current!.value()
  }

  /** True if the current entry is a deletion. */
  get isDeleted(): boolean {
    return this.current!.isDeleted
  }

  /** Points `row` at the current entry's value, without copying it. The entry must not be deleted. */
  pointAtValue(row: RowCursor): void {
    this.current!.pointAtValue(row)
  }

  /** Moves to the next entry. */
  next(): void {
    const { key } = this
    if (key === undefined) return
    for (const cursor of this.cursors)
      if (cursor.key === key || (cursor.key !== undefined && compareBytes(cursor.key, key) === 0)) cursor.next()
    this.settle()
  }

  /** Returns the deleted range of any memtable that a scan of `[start, end)` meets first. */
  firstRange(start: Uint8Array, end: Uint8Array | undefined): DeletedRange | undefined {
    let first: DeletedRange | undefined
    for (const { ranges } of this.memtables) {
      if (!ranges.meets(start, end)) continue
      const range = this.reverse ? ranges.lastBefore(end)! : ranges.firstAfter(start)!
      if (first === undefined || (this.reverse ? endsLater(range, first) : compareBytes(range.start, first.start) < 0))
        first = range
    }
    return first
  }

  /** True if one of the `count` newest memtables has deleted a range that includes `key`. */
  private isDeletedBy(count: number, key: Uint8Array): boolean {
    for (let i = 0; i < count; i++) {
      const { ranges } = this.memtables[i]!
      if (ranges.count > 0 && ranges.has(key)) return true
    }
    return false
  }

  private settle(): void {
    for (;;) {
      let first = -1
      for (let i = 0; i < this.cursors.length; i++) {
        const key = this.cursors[i]!.key
        if (key === undefined) continue
        const order = first < 0 ? -1 : compareBytes(key, this.cursors[first]!.key!)
        // For equal keys the newest memtable counts.
        if (first < 0 || (this.reverse ? order > 0 : order < 0)) first = i
      }
      const cursor = first < 0 ? undefined : this.cursors[first]
      if (cursor?.key === undefined || !this.isDeletedBy(first, cursor.key)) {
        this.key = cursor?.key
        this.current = cursor
        return
      }
      cursor.next()
    }
  }
}

const endsLater = (a: DeletedRange, b: DeletedRange): boolean =>
  b.end !== undefined && (a.end === undefined || compareBytes(a.end, b.end) > 0)
