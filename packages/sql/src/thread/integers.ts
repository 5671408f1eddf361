/** better-sqlite3 binds every number as a float, and only a bigint as an integer. */
import type { Cell } from "../protocol.ts"

/** As a float, 1 would print as 1.0, and would round a large integer to which it is added. */
export const toSqlite = (cell: Cell): Cell =>
  typeof cell === "number" && Number.isSafeInteger(cell) ? BigInt(cell) : cell

export const fromSqlite = (integer: bigint): number | bigint => {
  const number = Number(integer)
  return Number.isSafeInteger(number) ? number : integer
}
