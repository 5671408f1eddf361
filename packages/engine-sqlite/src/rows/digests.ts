/**
 * The digests of versions 1 to 4 of `data.db`, which releases 0.7 to 0.14 have written. A digest describes a key range:
 * the number of its rows, their total size, and a sum over their checksums. It reveals a write that the disk has lost.
 *
 * Each row of the table `row_digest` describes one range, which ends where the next range of its family starts. The row
 * with the empty position is the header, and the digests count only while it exists.
 */
import type { ColumnFamily } from "@reefkv/engine"

export interface Totals {
  /** The number of rows, or `mismatched` or `unknown`. */
  rows: number
  /** The total size of the keys and values. */
  bytes: number
  /** The sum of `weightOf` of each row, modulo 2^32. */
  sum: number
}

/** The value of `rows` for a range in which an earlier check has found a mismatch. */
export const mismatched = -1
/** The value of `rows` for a range whose digest has not been computed. */
export const unknown = -2

export const isCounted = ({ rows }: Totals): boolean => rows >= 0

export const noRows: Readonly<Totals> = { rows: 0, bytes: 0, sum: 0 }

/** The amount that a row's checksum adds to a digest: its low 32 bits, times an odd factor that depends only on the key. */
export const weightOf = (rowSum: number): number => Math.imul(rowSum % 2 ** 32, (rowSum / 2 ** 32) | 1) >>> 0

/** Adds `other` to `totals`, or subtracts it. */
export const addTotals = (totals: Totals, other: Totals, sign: 1 | -1): void => {
  totals.rows += sign * other.rows
  totals.bytes += sign * other.bytes
  totals.sum = (totals.sum + sign * other.sum) >>> 0
}

/** Adds one row, whose checksum is `sum`. */
export const addRow = (totals: Totals, key: Uint8Array, sum: number, value: Uint8Array): void => {
  totals.rows++
  totals.bytes += key.length + value.length
  totals.sum = (totals.sum + weightOf(sum)) >>> 0
}

/** Describes how `found` differs from `expected`. Returns undefined if they are equal. */
export const differenceOf = (expected: Totals, found: Totals): string | undefined => {
  if (expected.rows !== found.rows) return `expected ${expected.rows} rows, found ${found.rows}`
  return expected.bytes === found.bytes && expected.sum === found.sum ? undefined : "a row has other content"
}

/** The tag of each family, which is the first byte of its positions in `row_digest`. */
export const familyTags: Readonly<Record<ColumnFamily, number>> = {
  default: 1,
  lock: 2,
  write: 3,
  raft: 4,
  raw: 5,
  raw_lock: 6,
  raw_write: 7
}
