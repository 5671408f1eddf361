/**
 * Maps dates and bigints to text that sorts in their true order, and back. Their cells alone do not always sort: a bigint
 * beyond 64 bits is decimal text, and a date outside the years 0 to 9999 begins with a sign. NULL stays NULL, and other
 * values keep their place after or before all dates and numbers.
 */
import type { Cell } from "./protocol.ts"

/** The width of a year, and of the number of a bigint's digits. */
const width = 6
const padded = (count: number): string => String(count).padStart(width, "0")
/** Reverses the order of digit strings that have the same length. */
const complement = (digits: string): string => digits.replace(/\d/g, (digit) => String(9 - Number(digit)))

export const isFarDate = (cell: Cell): boolean => typeof cell === "string" && /^[+-]\d{6}-/.test(cell)

/** Puts a prefix before a far date. The colon follows all digits, and the minus sign precedes them. */
export const keyOfDate = (cell: Cell): Cell => {
  if (typeof cell !== "string" || !isFarDate(cell)) return cell
  return cell.startsWith("+") ? `:${cell}` : `-${complement(cell.slice(1, 1 + width))}${cell}`
}

export const dateOfKey = (key: Cell): Cell =>
  typeof key === "string" ? key.replace(/^(?::|-\d{6})(?=[+-]\d{6}-)/, "") : key

/** A bigint is an integer if it fits into 64 bits, and decimal text otherwise. */
export const cellOfBigint = (value: bigint): Cell => (BigInt.asIntN(64, value) === value ? value : String(value))

/** The first character of a bigint's key, in ascending order. */
const [lowest, negative, positive, highest, otherText] = ["a", "b", "c", "d", "e"]

const keyOfWhole = (whole: bigint): string => {
  const digits = String(whole < 0n ? -whole : whole)
  const counted = padded(digits.length) + digits
  return whole < 0n ? negative + complement(counted) : positive + counted
}

/** A bigint can be compared with a float, whose key has its fraction after the key of its floor. */
export const keyOfBigint = (cell: Cell): Cell => {
  if (typeof cell === "bigint") return keyOfWhole(cell)
  if (typeof cell === "string") return /^[+-]?\d+$/.test(cell) ? keyOfWhole(BigInt(cell)) : otherText + cell
  if (typeof cell !== "number") return cell
  if (!Number.isFinite(cell)) return cell < 0 ? lowest : highest
  const floor = Math.floor(cell)
  // The float itself follows the fraction, so that `bigintOfKey` can return it exactly.
  return keyOfWhole(BigInt(floor)) + (cell === floor ? "" : `${(cell - floor).toFixed(20)} ${cell}`)
}

export const bigintOfKey = (key: Cell): Cell => {
  if (typeof key !== "string") return key
  const [kind, rest] = [key[0], key.slice(1)]
  if (kind === otherText) return rest
  if (kind === lowest || kind === highest) return kind === lowest ? Number.NEGATIVE_INFINITY : Number.POSITIVE_INFINITY
  const [whole = "", float] = rest.slice(width).split(" ")
  if (float !== undefined) return Number(float)
  return cellOfBigint(kind === negative ? -BigInt(complement(whole)) : BigInt(whole))
}
