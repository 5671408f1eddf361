/** Converts integers for better-sqlite3, which binds every number as a float, and only a bigint as an integer. */
import type { Cell } from "../protocol.ts"

/**
 * Converts a whole number to a bigint. As a float, 1 would print as 1.0, and adding it to a large integer would round
 * the sum.
 */
export const toSqlite = (cell: Cell): Cell =>
  typeof cell === "number" && Number.isSafeInteger(cell) ? BigInt(cell) : cell

export const fromSqlite = (integer: bigint): number | bigint => {
  const number = Number(integer)
  return Number.isSafeInteger(number) ? number : integer
}
