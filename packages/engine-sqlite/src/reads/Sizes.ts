/**
 * Estimates sizes in the latest state. The trees have the exact totals of the file, and samples of the memtables correct
 * them. A range with few keys in the memtables gets its exact size.
 */
import {
  allFamilies,
  type ColumnFamily,
  deleted,
  type FamilyTable,
  type KeyRange,
  type RangeEstimate,
  type Skipped,
  successor,
  type TableState
} from "@reefkv/engine"
import { isBelow, noBytes } from "../blocks/Block.ts"
import type { TreeReader } from "../blocks/TreeReader.ts"
import { type Bounds, without } from "../trees/bounds.ts"

/** Sample sizes, for each memtable and family. The size of a replaced row costs a search of the file. */
const addedSamplesMax = 512
const replacedSamplesMax = 64
/** `skip` gives up if a memtable has more than this many keys for each skipped row of the file. */
const writtenPerRowMax = 2
/** Multiples of this number spread the samples, so that they cannot coincide with a pattern in the keys. */
const goldenRatio = 0.618_033_988_749_895

const nothing: RangeEstimate = { bytes: 0, keys: 0 }
const sizedFamilies = allFamilies.filter((cf) => cf !== "raft")

/** Visits one write from each of at most `samplesMax` equal parts of the range. `weight` is the part's number of keys. */
const sample = (
  { sorted }: FamilyTable,
  { end, start }: Bounds,
  samplesMax: number,
  visit: (write: number, weight: number) => void
): void => {
  const count = sorted.count === 0 ? 0 : sorted.countOf(start, end)
  if (count <= 0) return
  const samples = Math.min(count, samplesMax)
  const weight = count / samples
  let [leaf, first] = sorted.find(start)
  for (let i = 0; i < samples; i++) {
    const place = Math.floor((i + ((i * goldenRatio) % 1)) * weight)
    while (first + place >= sorted.leaves[leaf]!.length) first -= sorted.leaves[leaf++]!.length
    visit(sorted.leaves[leaf]![first + place]!, weight)
  }
}

export class Sizes {
  private readonly file: () => TreeReader
  private readonly memtables: () => ReadonlyArray<TableState>

  /** `memtables` returns the latest state of the memtables, from newest to oldest. */
  constructor(file: () => TreeReader, memtables: () => ReadonlyArray<TableState>) {
    this.file = file
    this.memtables = memtables
  }

  estimate({ end, start }: KeyRange): RangeEstimate {
    const range = { start, end: end.length === 0 ? undefined : end }
    if (!isBelow(start, range.end)) return nothing
    const sizes = sizedFamilies.map((cf) => this.familySize(cf, range))
    const sumOf = (part: "bytes" | "keys") => Math.round(sizes.reduce((sum, size) => sum + size[part], 0))
    return { bytes: sumOf("bytes"), keys: sumOf("keys") }
  }

  /** The bytes that the active memtable has deleted. Locks are not counted, because they hardly ever reach the file. */
  deletedBytes(): number {
    let bytes = 0
    for (const cf of sizedFamilies) {
      if (cf === "lock") continue
      const table = this.memtables()[0]![cf]
      const { writes } = table.sorted
      for (const range of table.ranges.ranges) bytes += this.inFile(cf, range).bytes
      sample(table, { start: noBytes, end: undefined }, replacedSamplesMax, (write, weight) => {
        if (!writes.isDeleted(write) && !writes.isForgotten(write)) return
        const older = writes.before(write, write)
        if (older >= 0) bytes += weight * writes.valueView(older).length
        if (writes.isDeleted(write)) bytes += weight * this.rowInFile(cf, writes.key(write)).bytes
      })
    }
    return bytes
  }

  /** Implements `Skip`. */
  skip(cf: ColumnFamily, range: KeyRange, count: number): Skipped | undefined {
    const { start } = range
    const last = this.file().skip(cf, range, count)?.last
    if (last === undefined) return undefined
    const passed = { start, end: successor(last) }
    for (const { [cf]: table } of this.memtables())
      if (table.ranges.count > 0 || table.sorted.countOf(start, passed.end) > writtenPerRowMax * count) return undefined
    const { bytes, keys } = this.familySize(cf, passed)
    return { last, keys: Math.round(keys), bytes: Math.round(bytes) }
  }

  private familySize(cf: ColumnFamily, range: Bounds): RangeEstimate {
    const tables = this.memtables().map((memtable) => memtable[cf])
    const size = { bytes: 0, keys: 0 }
    const add = ({ bytes, keys }: RangeEstimate, weight: number): void => {
      size.bytes += weight * bytes
      size.keys += weight * keys
    }
    const holes = tables.flatMap(({ ranges }) => ranges.ranges)
    for (const part of without(range, holes)) add(this.inFile(cf, part), 1)
    for (const [age, table] of tables.entries()) {
      const { writes } = table.sorted
      const newer = tables.slice(0, age)
      const isVisible = (write: number): boolean =>
        !writes.isForgotten(write) && newer.every((one) => one.get(writes.key(write)) === undefined)
      sample(table, range, addedSamplesMax, (write, weight) => {
        const value = isVisible(write) ? writes.valueView(write) : deleted
        if (value !== deleted) add({ bytes: writes.keyLength(write) + value.length, keys: 1 }, weight)
      })
      sample(table, range, replacedSamplesMax, (write, weight) => {
        const key = writes.key(write)
        if (isVisible(write) && !tables.some(({ ranges }) => ranges.has(key))) add(this.rowInFile(cf, key), -weight)
      })
    }
    return { bytes: Math.max(0, size.bytes), keys: Math.max(0, size.keys) }
  }

  private rowInFile(cf: ColumnFamily, key: Uint8Array): RangeEstimate {
    return this.inFile(cf, { start: key, end: successor(key) })
  }

  private inFile(cf: ColumnFamily, { end = noBytes, start }: Bounds): RangeEstimate {
    return this.file().totals(cf, { start, end })
  }
}
