/**
 * The tables of `raft.db`. One table has the entries of all groups in the order of their appends, so every append
 * writes only at the end of one B-tree, for any number of groups. A change needs a new version in `versions.ts`.
 */
import { sql } from "drizzle-orm"
import { blob, integer, type SQLiteColumn, type SQLiteTable, sqliteTable } from "drizzle-orm/sqlite-core"
import { storeInfo } from "./storeInfo.ts"
import { readableView } from "./views.ts"

export const raftEntry = sqliteTable("raft_entry", {
  seq: integer("seq").primaryKey(),
  groupId: integer("group_id").notNull(),
  index: integer("log_index").notNull(),
  term: integer("term").notNull(),
  kind: integer("kind").notNull(),
  /** The entry's checksum. See checksum.ts in `@reefkv/engine`. */
  sum: integer("sum").notNull(),
  data: blob("data", { mode: "buffer" }).notNull()
})

/**
 * The state of each group. The group's rows in `raft_entry` before `firstSeq` are ignored, because they predate its
 * last reset or destruction.
 */
export const raftGroup = sqliteTable("raft_group", {
  groupId: integer("group_id").primaryKey(),
  truncatedIndex: integer("truncated_index").notNull(),
  truncatedTerm: integer("truncated_term").notNull(),
  firstSeq: integer("first_seq").notNull(),
  sum: integer("sum").notNull(),
  state: blob("state", { mode: "buffer" })
})

export const raftSchema = { storeInfo, raftEntry, raftGroup }

type Columns<Name extends string> = SQLiteTable & Readonly<Record<Name, SQLiteColumn>>

/** A view of the current entries. It leaves out entries that were replaced or compacted, or that predate a reset. */
export const readableEntries = (
  entry: Columns<"seq" | "groupId" | "index" | "term" | "kind" | "data">,
  group: Columns<"groupId" | "truncatedIndex" | "firstSeq">
) => {
  const [groupId, index, term, kind, data] = [entry.groupId, entry.index, entry.term, entry.kind, entry.data].map(
    ({ name }) => sql.identifier(name)
  )
  return readableView(
    entry,
    sql`WITH entry AS (
  SELECT
    ${entry}.*,
    min(${entry.index}) OVER (
      PARTITION BY ${entry.groupId} ORDER BY ${entry.seq} ROWS BETWEEN 1 FOLLOWING AND UNBOUNDED FOLLOWING
    ) AS replaced_from
  FROM ${entry}
  JOIN ${group} ON ${group.groupId} = ${entry.groupId}
  WHERE ${entry.seq} >= ${group.firstSeq} AND ${entry.index} > ${group.truncatedIndex}
)
SELECT ${groupId}, ${index}, ${term}, ${kind}, length(${data}) AS data_bytes, hex(substr(${data}, 1, 64)) AS data_start_hex
FROM entry
WHERE replaced_from IS NULL OR replaced_from > ${index}
ORDER BY ${groupId}, ${index}`
  )
}
