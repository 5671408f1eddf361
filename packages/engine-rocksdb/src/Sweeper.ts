/**
 * Deletes the dead rows of gone ranges, a few at a time: in steps of their own (Reclaimer.ts), or in the commit of each table
 * while those do not keep up. So the work of a range delete is spread, and a crash in the middle needs no repair: the range begins at the first row that is not swept.
 */
import { allFamilies, type ColumnFamily } from "@reefkv/engine"
import { successor } from "@reefkv/engine/tree"
import type { GoneRange, GoneRanges } from "./GoneRanges.ts"
import type { Gone } from "./goneRecords.ts"
import type { Rows, Stage } from "./Rows.ts"
import { spaceOf } from "./spaces.ts"

/** Rows that a write reads at least, if there are gone ranges: about 50 µs. */
const rowsPerWrite = 64
/** Beginning with a range costs as much as this many rows. */
const rangeCost = 8
/** Reading this many bytes of values costs as much as a row. */
const bytesPerRow = 4096
/** With more ranges than this, each write sweeps more: twice as much with twice as many. */
const rangesUsual = 256

export const rangesOf = (gone: Gone): number => allFamilies.reduce((sum, cf) => sum + gone.families[cf].list.length, 0)

export interface Swept {
  deletes: number
  deletedBytes: number
}

/** Returns what is left after this step, and adds to `swept`. `ops` is the number of operations of the write that pays for it. */
export const sweep = (rows: Rows, stage: Stage, gone: Gone, ops: number, swept: Swept): Gone => {
  const count = rangesOf(gone)
  if (count === 0) return gone
  let budget = Math.max(ops * 2, rowsPerWrite * Math.max(1, count / rangesUsual))
  const families: Record<ColumnFamily, GoneRanges> = { ...gone.families }
  for (const cf of allFamilies) {
    while (budget > 0 && families[cf].list.length > 0) {
      const range = families[cf].list[0]!
      const step = sweepRange(rows, stage, spaceOf[cf], range, budget, swept)
      families[cf] = families[cf].swept(range, step.from)
      budget = step.budget
    }
  }
  return { ...gone, families }
}

const sweepRange = (rows: Rows, stage: Stage, space: number, range: GoneRange, budget: number, swept: Swept) => {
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
