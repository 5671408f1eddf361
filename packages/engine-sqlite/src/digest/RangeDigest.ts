/**
 * The digest of a key range: the expected number of rows, their total size, and a sum over their checksums. A write
 * adds its new rows to the digest, and subtracts the rows that it replaces in the file. If the disk has reverted a row
 * to an older version, the write subtracts that older version, so the mismatch survives the write.
 *
 * Each row of the table `row_digest` describes one range, which ends where the next range of its family starts.
 * Everything in this folder except `DataDigests.ts` runs on the worker thread too, so it must not import Effect.
 */
import type { ColumnFamily } from "@reefkv/engine"
import { isCorruptPage, isUnreadablePage } from "../file/corruption.ts"

export interface Totals {
  /** The number of rows, or `mismatched` or `unknown`. */
  rows: number
  /** The total size of the keys and values. */
  bytes: number
  /** The sum of `weightOf` of each row, modulo 2^32. */
  sum: number
}

/** `[start, end)` in a family. An undefined `end` is +∞. */
export interface FamilyRange {
  readonly cf: ColumnFamily
  readonly start: Uint8Array
  readonly end: Uint8Array | undefined
}

export interface RangeDigest extends FamilyRange, Totals {}

/**
 * The value of `rows` for a range whose rows did not match the digest. The range keeps this state until a range
 * deletion removes the rows.
 */
export const mismatched = -1
/** The value of `rows` for a range that an older release has written, and whose digest has not been computed yet. */
export const unknown = -2

export const isCounted = ({ rows }: Totals): boolean => rows >= 0

export const noRows: Readonly<Totals> = { rows: 0, bytes: 0, sum: 0 }

/**
 * Returns the amount that a row's checksum adds to a digest: its low 32 bits, multiplied by a factor that depends only
 * on the key. A plain sum would not do: a CRC is linear, so the same change in two rows would cancel out too often. The
 * factor is odd, so a change of one row always changes the sum. queries/digests.ts computes the same weight in SQL.
 */
export const weightOf = (rowSum: number): number => Math.imul(rowSum % 2 ** 32, (rowSum / 2 ** 32) | 1) >>> 0

/** Adds `other` to `totals`, or subtracts it. */
export const addTotals = (totals: Totals, other: Totals, sign: 1 | -1): void => {
  totals.rows += sign * other.rows
  totals.bytes += sign * other.bytes
  totals.sum = (totals.sum + sign * other.sum) >>> 0
}

/** Describes how `found` differs from `expected`. Returns undefined if they are equal. */
export const differenceOf = (expected: Totals, found: Totals): string | undefined => {
  if (expected.rows !== found.rows) return `expected ${expected.rows} rows, found ${found.rows}`
  return expected.bytes === found.bytes && expected.sum === found.sum ? undefined : "a row has other content"
}

/**
 * The tag of each family, which is the first byte of its keys in `row_digest`. These numbers are part of the file
 * format.
 */
export const familyTags: Readonly<Record<ColumnFamily, number>> = {
  default: 1,
  lock: 2,
  write: 3,
  raft: 4,
  raw: 5,
  raw_lock: 6,
  raw_write: 7
}
export const taggedFamilies = Object.keys(familyTags) as ReadonlyArray<ColumnFamily>

/** The key of the row in `row_digest` for the range that starts at `start`. */
export const positionOf = (cf: ColumnFamily, start: Uint8Array): Uint8Array => {
  const position = new Uint8Array(1 + start.length)
  position[0] = familyTags[cf]
  position.set(start, 1)
  return position
}

/**
 * Corruption that a check has found, in a form that can be sent between threads. If `isValue` is true, only the value
 * of the key `start` is corrupt.
 */
export interface Finding extends FamilyRange {
  readonly cause: string
  readonly isValue?: boolean
  /** True if the rows could not be read for the comparison. Such a finding is never recorded in the file. */
  readonly isUnreadable?: boolean
}

/**
 * Creates a finding for a range. The keys are copied, because sending a view to another thread would copy its whole
 * underlying buffer.
 */
export const findingOf = ({ cf, end, start }: FamilyRange, cause: string): Finding => ({
  cf,
  start: new Uint8Array(start),
  end: end && new Uint8Array(end),
  cause
})

/** Converts an error from a read of `range` into a finding. Rethrows any error that is not about a corrupt page. */
export const findingOfError = (range: FamilyRange, cause: unknown): Finding => {
  if (!isCorruptPage(cause)) throw cause
  return { ...findingOf(range, cause.message), isUnreadable: isUnreadablePage(cause) }
}

export const firstKey = new Uint8Array(0)
