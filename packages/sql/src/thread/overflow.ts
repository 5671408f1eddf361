/**
 * Detects integer overflow in a query. SQLite silently switches to floats once an operand or a result exceeds 64 bits,
 * and has no hook for that. So a computed float of that size is refused if its statement has a large integer as input.
 * Statements without such a result are not checked, and have no overhead.
 */
import type { Database } from "better-sqlite3"
import { mentions, quoted } from "../names.ts"
import type { BoundStatement, Layout } from "../protocol.ts"
import type { ColumnType } from "../types.ts"

const typesWithBigints: ReadonlyArray<ColumnType> = ["bigint", "integer", "any"]

export const exceeds64Bits = (float: number): boolean => Math.abs(float) >= 2 ** 63

/**
 * Returns an SQL condition that is true for an integer beyond 2^53, whether stored as an integer or as text. Floats do
 * not match, because their text has a decimal point.
 */
const isLargeInteger = (value: string): string =>
  `abs(CAST(${value} AS REAL)) > ${Number.MAX_SAFE_INTEGER} AND ltrim(${value}, '-') NOT GLOB '*[^0-9]*'`

/** Throws if a parameter or a named column has an integer beyond 2^53. Scans each such column at most once. */
export const refuseLargeInputs = (
  db: Database,
  layouts: ReadonlyArray<Layout>,
  { params, sql }: BoundStatement,
  result: string
): void => {
  const refuse = (input: string): never => {
    throw new Error(
      `${result} exceeds 64 bits, where SQLite would round the large integers of ${input}. ` +
        "Select them and compute with bigints, or ask for an approximation with format('%g', ...)"
    )
  }
  const ofParameter = db.prepare(`SELECT 1 WHERE ${isLargeInteger("@value")}`)
  for (const [i, value] of params.entries()) if (ofParameter.get({ value })) refuse(`parameter ${i + 1}`)
  for (const { fields, keys, name: table } of layouts.filter(({ name }) => mentions(sql, name))) {
    for (const { name, type } of [...keys, ...fields]) {
      if (!typesWithBigints.includes(type) || !mentions(sql, name)) continue
      if (db.prepare(`SELECT 1 FROM main.${quoted(table)} WHERE ${isLargeInteger(quoted(name))}`).get())
        refuse(`${table}.${name}`)
    }
  }
}
