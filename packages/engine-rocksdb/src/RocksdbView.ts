/**
 * Reads of one state of RocksDB: the latest one, or that of a snapshot. RocksDB checks the checksum of each block that it reads, so a
 * changed byte on the disk is an error "corrupt" here, never another answer.
 */

import type { ColumnFamily, ScanOptions } from "@reefkv/engine"
import { type FileView, restOfScan, type VisitCursor, visitAsCursor } from "@reefkv/engine/internal"
import { compare, jumpOver } from "./RangeTombstones.ts"
import type { Cursor, Pin, Rows } from "./Rows.ts"
import { spaceOf } from "./spaces.ts"
import type { Tombstones } from "./tombstoneRecords.ts"

/** What a view reads. `pin` is set by the first commit after the snapshot; until then the latest state is the same. */
export interface State {
  readonly tombstones: Tombstones
  readonly pin: Pin | undefined
}

/** A scan that meets this many dead rows in a row tries to jump over the rest of them. */
const deadRowsToJump = 8

export class RocksdbView implements FileView {
  private readonly rows: Rows
  private readonly state: () => State

  constructor(rows: Rows, state: () => State) {
    this.rows = rows
    this.state = state
  }

  get(cf: ColumnFamily, key: Uint8Array): Uint8Array | undefined {
    const { pin, tombstones } = this.state()
    const value = this.rows.get(spaceOf[cf], key, pin)
    const ranges = tombstones.families[cf]
    if (value === undefined || ranges.list.length === 0) return value
    const range = ranges.at(key)
    return range !== undefined && this.rows.stamp < range.number ? undefined : value
  }

  cursor(cf: ColumnFamily, options: ScanOptions, visitRow: VisitCursor): void {
    const visit = visitAsCursor(visitRow)
    if (options.end.length > 0 && compare(options.start, options.end) >= 0) return
    const state = this.state()
    // After a jump the scan goes on between narrower bounds.
    let left: ScanOptions | undefined = options
    while (left !== undefined) left = this.scanPart(state, cf, left, visit)
  }

  /** Returns what is left to scan after a jump over dead rows. */
  private scanPart(
    state: State,
    cf: ColumnFamily,
    options: ScanOptions,
    visit: (key: Uint8Array, value: Uint8Array) => boolean
  ): ScanOptions | undefined {
    const { end, keyOnly = false, reverse = false, start } = options
    const ranges = state.tombstones.families[cf]
    const mayBeDead = ranges.touches(start, end)
    // The stamp is in the value.
    const bounds = { start, end, reverse, values: !keyOnly || mayBeDead }
    const cursor: Cursor = this.rows.scan(spaceOf[cf], bounds, state.pin)
    let deadRows = 0
    try {
      while (cursor.next()) {
        const { key, value } = cursor
        const range = mayBeDead ? ranges.at(key) : undefined
        if (range !== undefined && this.rows.stamp < range.number) {
          if (++deadRows < deadRowsToJump) continue
          deadRows = 0
          const to = jumpOver(range, key, reverse)
          if (to !== undefined) return restOfScan(options, to)
          continue
        }
        deadRows = 0
        if (!visit(key, value)) return undefined
      }
      return undefined
    } finally {
      cursor.close()
    }
  }
}
