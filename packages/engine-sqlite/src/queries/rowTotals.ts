/** What one row adds to a digest, in SQL. See digest/RangeDigest.ts. */
import { type SQL, type SQLWrapper, sql } from "drizzle-orm"

/** The size of a row. SQLite knows the length of a blob without reading it. */
export const bytesOf = (key: SQLWrapper, value: SQLWrapper): SQL => sql`length(${key}) + length(${value})`

export const weightOf = (sum: SQLWrapper): SQL =>
  sql`((${sum} & 0xffffffff) * (${sum} >> 32 & 0xffff | 1) & 0xffffffff)`
