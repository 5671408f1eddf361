/**
 * The tables of the digests in `data.db` (digest/RangeDigest.ts) and `raft.db` (log/LogDigests.ts). They belong to no
 * version in `versions.ts`, because older releases must keep opening the files. They ignore the tables.
 */
import { type SQL, type SQLWrapper, sql } from "drizzle-orm"
import { blob, integer, sqliteTable } from "drizzle-orm/sqlite-core"

export const rowDigest = sqliteTable("row_digest", {
  position: blob("position", { mode: "buffer" }).primaryKey(),
  rows: integer("rows").notNull(),
  bytes: integer("bytes").notNull(),
  sum: integer("sum").notNull()
})

export const raftDigest = sqliteTable("raft_digest", {
  groupId: integer("group_id").primaryKey(),
  lastIndex: integer("last_index").notNull(),
  entriesSum: integer("entries_sum").notNull(),
  stateSum: integer("state_sum").notNull()
})

/** The `groupId` of the header. */
export const headerId = -1

/** What a row adds to the size in a digest. SQLite knows the length of a blob without reading it. */
export const bytesOf = (key: SQLWrapper, value: SQLWrapper): SQL => sql`length(${key}) + length(${value})`

export const weightOf = (sum: SQLWrapper): SQL =>
  sql`((${sum} & 0xffffffff) * (${sum} >> 32 & 0xffff | 1) & 0xffffffff)`
