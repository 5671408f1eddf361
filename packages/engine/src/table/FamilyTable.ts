import { latin1Key } from "../cache/latin1Key.ts"
import { DeletedRanges } from "./DeletedRanges.ts"
import { type CursorRange, type SortedWrites, WriteCursor } from "./SortedWrites.ts"
import { deleted, type Write } from "./Writes.ts"

/** One column family of a memtable. It shows either the latest state or a snapshot. */
export class FamilyTable {
  readonly sorted: SortedWrites
  /**
   * The deleted ranges, which hide keys of older memtables and of the file. They do not hide this memtable's own keys,
   * which were written later.
   */
  ranges: DeletedRanges
  /** All keys of older memtables and of the file, as text. Undefined if they are not known. */
  olderKeys: ReadonlySet<string> | undefined
  /** In a snapshot, the first write that is not visible. Undefined for the latest state. */
  private readonly end: Write | undefined

  constructor(sorted: SortedWrites, ranges = DeletedRanges.none, end?: Write, olderKeys?: ReadonlySet<string>) {
    this.sorted = sorted
    this.ranges = ranges
    this.end = end
    this.olderKeys = olderKeys
  }

  /** Returns `deleted` if the key is known to have no value, and undefined if older data must be searched. */
  get(key: Uint8Array): Uint8Array | undefined {
    const { ranges, sorted } = this
    const value = sorted.get(key, this.end ?? sorted.writes.end)
    return value ?? ((ranges.count > 0 && ranges.has(key)) || this.isNew(key) ? deleted : undefined)
  }

  /** True if neither an older memtable nor the file has the key. False if that is not known. */
  isNew(key: Uint8Array): boolean {
    const { olderKeys } = this
    return olderKeys !== undefined && (olderKeys.size === 0 || !olderKeys.has(latin1Key(key)))
  }

  cursor(range: CursorRange): WriteCursor {
    return new WriteCursor(this.sorted, this.end ?? this.sorted.writes.end, range)
  }

  /** Returns a snapshot of the current state, which later writes do not change. */
  state(): FamilyTable {
    return new FamilyTable(this.sorted, this.ranges, this.sorted.writes.end, this.olderKeys)
  }
}
