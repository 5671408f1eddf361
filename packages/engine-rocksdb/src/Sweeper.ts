/**
 * Deletes the dead rows under range tombstones, a few at a time, which spreads out the work of a range delete. The
 * sweep runs in background steps (Reclaimer.ts), and also in each memtable's commit while those steps fall behind. A
 * crash in the middle needs no repair, because each step moves the tombstone's start to the first row that is not
 * swept.
 */
import { allFamilies, type ColumnFamily, successor } from "@reefkv/engine"
import type { RangeTombstone, RangeTombstones } from "./RangeTombstones.ts"
import type { Rows, Stage } from "./Rows.ts"
import { spaceOf } from "./spaces.ts"
import type { Tombstones } from "./tombstoneRecords.ts"

/** Tests lower these limits, so that a sweep stops at every possible row. */
export const sweepLimits = {
  /** The minimum number of rows that one sweep reads, which takes about 50 µs. */
  rowsPerWrite: 64,
  /** A background step sweeps as much as a write with this many operations would, which takes about 10 ms. */
  opsPerStep: 1024
}
/** Starting to sweep a range costs as much as reading this many rows. */
const rangeCost = 8
/** Reading this many bytes of values costs as much as a row. */
const bytesPerRow = 4096
/** Above this number of ranges, the work per write grows in proportion to their number. */
const rangesUsual = 256

export const rangesOf = (tombstones: Tombstones): number =>
  allFamilies.reduce((sum, cf) => sum + tombstones.families[cf].list.length, 0)

export interface Swept {
  deletes: number
  deletedBytes: number
}

/**
 * Stages the deletion of some dead rows, and returns the remaining tombstones. Adds the deleted rows to the totals in
 * `swept`. The amount of work grows with `ops`, the number of operations in the accompanying write.
 */
export const sweep = (rows: Rows, stage: Stage, tombstones: Tombstones, ops: number, swept: Swept): Tombstones => {
  const count = rangesOf(tombstones)
  if (count === 0) return tombstones
  let budget = Math.max(ops * 2, sweepLimits.rowsPerWrite * Math.max(1, count / rangesUsual))
  const families: Record<ColumnFamily, RangeTombstones> = { ...tombstones.families }
  for (const cf of allFamilies) {
    while (budget > 0 && families[cf].list.length > 0) {
      const range = families[cf].list[0]!
      const step = sweepRange(rows, stage, spaceOf[cf], range, budget, swept)
      families[cf] = families[cf].swept(range, step.from)
      budget = step.budget
    }
  }
  return { number: tombstones.number, families }
}

const sweepRange = (rows: Rows, stage: Stage, space: number, range: RangeTombstone, budget: number, swept: Swept) => {
  const cursor = rows.scan(space, { ...range, reverse: false, values: true }, undefined)
  budget -= rangeCost
  try {
    while (cursor.next()) {
      if (rows.stamp < range.number) {
        stage.delete(space, cursor.key)
        swept.deletes++
        swept.deletedBytes += cursor.key.length + cursor.value.length
      }
      budget -= 1 + cursor.value.length / bytesPerRow
      if (budget <= 0) return { budget, from: successor(cursor.key) }
    }
    return { budget, from: undefined }
  } finally {
    cursor.close()
  }
}
