/**
 * The table of the digests in `raft.db` (log/LogDigests.ts). It belongs to no version in `versions.ts`, because older
 * releases must keep opening the file. They ignore the table.
 */
import { integer, sqliteTable } from "drizzle-orm/sqlite-core"

export const raftDigest = sqliteTable("raft_digest", {
  groupId: integer("group_id").primaryKey(),
  lastIndex: integer("last_index").notNull(),
  entriesSum: integer("entries_sum").notNull(),
  stateSum: integer("state_sum").notNull()
})

/** The `groupId` of the header. */
export const headerId = -1
