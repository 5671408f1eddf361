/**
 * Reads one state of RocksDB: either the latest state or a snapshot. RocksDB verifies the checksum of each block that
 * it reads, so a changed byte on disk causes a "corrupt" error, never a wrong result.
 */

import type { ColumnFamily, ScanOptions } from "@reefkv/engine"
import {
  afterVersions,
  type FileRow,
  type FileView,
  restOfScan,
  type VersionFilter,
  type VisitCursor
} from "@reefkv/engine"
import type { Gaps } from "./Gaps.ts"
import { compare, jumpOver, type RangeTombstones } from "./RangeTombstones.ts"
import type { Cursor, Pin, Rows } from "./Rows.ts"
import { spaceOf } from "./spaces.ts"
import type { Tombstones } from "./tombstoneRecords.ts"

/**
 * What a view reads. `pin` is set by the first commit after the snapshot; until then the snapshot equals the latest
 * state.
 */
export interface State {
  readonly tombstones: Tombstones
  readonly pin: Pin | undefined
}

/** Caches that speed up reads of the latest state. They are not valid for snapshots. */
export interface Shortcuts {
  readonly filter: VersionFilter
  readonly gaps: Gaps
}

/** A scan that finds this many consecutive dead rows tries to jump over the rest. */
const deadRowsToJump = 8

export class RocksdbView implements FileView {
  private readonly rows: Rows
  private readonly shortcuts: Shortcuts | undefined
  private readonly state: () => State

  constructor(rows: Rows, state: () => State, shortcuts?: Shortcuts) {
    this.rows = rows
    this.shortcuts = shortcuts
    this.state = state
  }

  get(cf: ColumnFamily, key: Uint8Array): Uint8Array | undefined {
    const { pin, tombstones } = this.state()
    return this.unlessDead(tombstones.families[cf], key, this.rows.get(spaceOf[cf], key, pin))
  }

  getMany(cf: ColumnFamily, keys: ReadonlyArray<Uint8Array>): Array<Uint8Array | undefined> {
    if (keys.length === 1) return [this.get(cf, keys[0]!)]
    const { pin, tombstones } = this.state()
    const ranges = tombstones.families[cf]
    const values: Array<Uint8Array | undefined> = []
    this.rows.getMany(spaceOf[cf], keys, pin, (key, value) => values.push(this.unlessDead(ranges, key, value)))
    return values
  }

  /**
   * Returns `value`, or undefined if a range tombstone has deleted the row. Uses `Rows.stamp`, so `key` must be the row
   * that was read last.
   */
  private unlessDead(ranges: RangeTombstones, key: Uint8Array, value: Uint8Array | undefined): Uint8Array | undefined {
    if (value === undefined || ranges.list.length === 0) return value
    const range = ranges.at(key)
    return range !== undefined && this.rows.stamp < range.number ? undefined : value
  }

  firstRows(cf: "write", keys: ReadonlyArray<Uint8Array>): Array<FileRow | undefined> {
    const filter = this.shortcuts?.filter
    return keys.map((start) => {
      if (filter?.lacks(start)) return undefined
      // Without this bound, a seek for an absent key would step over all deleted rows that follow it.
      const end = afterVersions(start)
      let first: FileRow | undefined
      this.cursor(cf, { start, end, limit: 1 }, (row) => {
        first = { key: row.key(), value: row.value() }
        return false
      })
      if (first === undefined) filter?.onMiss()
      return first
    })
  }

  cursor(cf: ColumnFamily, options: ScanOptions, visit: VisitCursor): void {
    if (options.end.length > 0 && compare(options.start, options.end) >= 0) return
    // After a jump the scan continues between narrower bounds. It reads the state again, because a snapshot gets its pin
    // only at the next commit, which the visitor may have caused.
    let left: ScanOptions | undefined = options
    while (left !== undefined) left = this.scanPart(this.state(), cf, left, visit)
  }

  /**
   * Scans until the end, or until it can jump over dead rows. After a jump, returns the options for the rest of the
   * scan.
   */
  private scanPart(state: State, cf: ColumnFamily, options: ScanOptions, visit: VisitCursor): ScanOptions | undefined {
    const gaps = this.shortcuts?.gaps
    const narrowed = gaps === undefined ? options : gaps.narrow(cf, options)
    if (narrowed === undefined) return undefined
    const { end, keyOnly = false, reverse = false, start } = narrowed
    const ranges = state.tombstones.families[cf]
    const mayBeDead = ranges.touches(start, end)
    // Read the values even for a key-only scan if rows may be dead, because each row's stamp is stored in its value.
    const bounds = { start, end, reverse, values: !keyOnly || mayBeDead }
    const startMs = performance.now()
    const cursor: Cursor = this.rows.scan(spaceOf[cf], bounds, state.pin)
    let deadRows = 0
    try {
      let hasRow = cursor.next()
      if (gaps?.isSlow(performance.now() - startMs)) gaps.add(cf, options, hasRow ? cursor.key : undefined)
      for (; hasRow; hasRow = cursor.next()) {
        const range = mayBeDead ? ranges.at(cursor.key) : undefined
        if (range !== undefined && this.rows.stamp < range.number) {
          if (++deadRows < deadRowsToJump) continue
          deadRows = 0
          const to = jumpOver(range, cursor.key, reverse)
          if (to !== undefined) return restOfScan(options, to)
          continue
        }
        deadRows = 0
        if (!visit(cursor.row)) return undefined
      }
      return undefined
    } finally {
      cursor.close()
    }
  }
}
