/**
 * The table `row_digest` of `data.db`; see digest/RangeDigest.ts. It belongs to no version in `versions.ts`, because older releases
 * must keep opening the file. They ignore the table.
 */
import { blob, integer, sqliteTable } from "drizzle-orm/sqlite-core"

export const rowDigest = sqliteTable("row_digest", {
  position: blob("position", { mode: "buffer" }).primaryKey(),
  rows: integer("rows").notNull(),
  bytes: integer("bytes").notNull(),
  sum: integer("sum").notNull()
})
