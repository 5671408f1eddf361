/** Compares the rows that a salvage finds in `data.db` of versions 1 to 4 with the file's digests (rows/digests.ts). */
import { type ColumnFamily, compareBytes, rowSum } from "@reefkv/engine"
import {
  addTotals,
  differenceOf,
  familyTags,
  isCounted,
  noRows,
  type Totals,
  unknown,
  weightOf
} from "../rows/digests.ts"
import type { Cell } from "./cells.ts"
import type { Pages } from "./Pages.ts"
import type { Mismatch } from "./Remains.ts"
import type { Roots } from "./roots.ts"
import { gap, walkTree } from "./trees.ts"

interface StoredDigest {
  readonly position: Uint8Array
  /** Undefined if this digest or the next one is unreadable. The next digest defines where this range ends. */
  totals: Totals | undefined
}

export interface StoredDigests {
  /** Ascending. Empty if the file has no valid digests. */
  readonly all: ReadonlyArray<StoredDigest>
  /** The last batch that the digests contain, if their header is readable. */
  readonly lastBatch: number | undefined
}

const noBound = new Uint8Array(0)

const isDigest = ({ columns: [position, ...totals], rowId }: Cell): boolean =>
  rowId === undefined && position instanceof Uint8Array && totals.length === 3 && totals.every(Number.isSafeInteger)

export const readDigests = (pages: Pages, roots: Roots): StoredDigests => {
  const root = roots.get("table row_digest")
  const all: Array<StoredDigest> = []
  for (const step of root === undefined ? [] : walkTree(pages, root, isDigest)) {
    const last = all.at(-1)
    const [position, rows, bytes, sum] = step === gap ? [] : step.columns
    if (position instanceof Uint8Array && (last === undefined || compareBytes(last.position, position) < 0)) {
      all.push({ position, totals: { rows: Number(rows), bytes: Number(bytes), sum: Number(sum) } })
    } else if (last === undefined) all.push({ position: noBound, totals: undefined })
    else last.totals = undefined
  }
  const [header] = all
  // The digests are invalid without their header, which is deleted when an older release writes to the file.
  if (header?.position.length !== 0) return { all: [], lastBatch: undefined }
  return { all, lastBatch: header.totals?.rows === header.totals?.bytes ? header.totals?.rows : undefined }
}

interface Tally {
  readonly start: Uint8Array
  readonly expected: Totals | undefined
  readonly found: Totals
  /** The amount to add to `found.sum` if, in each row that fails its checksum, only the stored checksum is corrupt. */
  otherSum: number
  /** The number of this range's rows in SQLite's index. The index is read only if the table has a gap. */
  indexed: number
  hasGap: boolean
  hasStray: boolean
}

/** Adds up the rows of one family, which may come in any order. */
export class DigestComparison {
  private readonly tallies: ReadonlyArray<Tally>
  private hasOutdatedPage = false

  constructor({ all }: StoredDigests, cf: ColumnFamily) {
    const tag = familyTags[cf]
    const own = all.filter(({ position }) => position[0] === tag)
    const ranges = own.map(({ position, totals }) => ({ start: position.subarray(1), expected: totals }))
    if (all.length === 0) ranges.push({ start: noBound, expected: { ...noRows, rows: unknown } })
    else if (ranges[0]?.start.length !== 0) {
      const before = all.findLast(({ position }) => (position[0] ?? 0) < tag)
      ranges.unshift({ start: noBound, expected: before?.totals && noRows })
    }
    const nothing = { otherSum: 0, indexed: 0, hasGap: false, hasStray: false }
    this.tallies = ranges.map((range) => ({ ...range, ...nothing, found: { ...noRows } }))
  }

  /** `sum` is the row's stored checksum. */
  addRow(key: Uint8Array, sum: number, value: Uint8Array, isIntact: boolean): void {
    const tally = this.tallyOf(key)
    addTotals(tally.found, { rows: 1, bytes: key.length + value.length, sum: weightOf(sum) }, 1)
    if (!isIntact) tally.otherSum += weightOf(rowSum(key, value)) - weightOf(sum)
  }

  addIndexed(key: Uint8Array): void {
    this.tallyOf(key).indexed++
  }

  /**
   * Decides whether to use a stray row, which is an intact row at the wrong place in the tree. Returns false if the
   * range already matches its digest without the row. An admitted row may have been deleted long ago, so the range is
   * reported as a mismatch unless it then matches its digest.
   */
  admitsStray(key: Uint8Array): boolean {
    const tally = this.tallyOf(key)
    tally.hasStray = !matchesDigest(tally)
    return tally.hasStray
  }

  /** Records that the rows between these keys are unreadable. An empty key means unbounded. */
  addGap(after: Uint8Array, before: Uint8Array): void {
    const end = before.length === 0 ? this.tallies.length : this.indexOf(before) + 1
    for (const tally of this.tallies.slice(this.indexOf(after), end)) tally.hasGap = true
  }

  /** Once a page is known to be outdated, unreadable gaps no longer explain a mismatch. */
  noteOutdatedPage(): void {
    this.hasOutdatedPage = true
  }

  *mismatches(): Generator<Mismatch> {
    for (const [i, tally] of this.tallies.entries()) {
      const type = mismatchOf(tally, this.hasOutdatedPage)
      if (type !== undefined) yield { type, start: tally.start, end: this.tallies[i + 1]?.start ?? noBound }
    }
  }

  private tallyOf(key: Uint8Array): Tally {
    return this.tallies[this.indexOf(key)]!
  }

  private indexOf(key: Uint8Array): number {
    let low = 0
    for (let high = this.tallies.length; high - low > 1;) {
      const middle = (low + high) >>> 1
      if (compareBytes(this.tallies[middle]!.start, key) <= 0) low = middle
      else high = middle
    }
    return low
  }
}

const matchesDigest = ({ expected, found, otherSum }: Tally): boolean =>
  expected !== undefined &&
  [0, otherSum].some((more) => differenceOf(expected, { ...found, sum: (found.sum + more) >>> 0 }) === undefined)

const mismatchOf = (tally: Tally, hasOutdatedPage: boolean): Mismatch["type"] | undefined => {
  const { expected, found, hasGap, hasStray, indexed } = tally
  if (matchesDigest(tally)) return undefined
  if (hasStray) return "differs"
  if (expected === undefined) return "unverified"
  if (!isCounted(expected)) return expected.rows === unknown ? "unverified" : "differs"
  if (found.rows >= expected.rows) return "differs"
  if (hasOutdatedPage || (!hasGap && indexed !== expected.rows)) return "lacksRows"
  return found.rows === 0 ? undefined : "unverified"
}
