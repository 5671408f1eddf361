/**
 * The schema versions of both files, oldest first. The last version is the schema in `data.ts` or `raft.ts`. Each
 * migration is generated from the difference between two consecutive versions (`migrations.ts`).
 *
 * To change a table:
 * 1. Copy its current definition into each version in this file that uses the table.
 * 2. Change the table in the schema, and add a version.
 * 3. Run `bun run generate`.
 *
 * A released version never changes: `test/schema/schema.test.ts` compares each version with the files that the releases
 * wrote.
 */
import { columnFamilies } from "@reefkv/engine"
import { type SQL, sql } from "drizzle-orm"
import { blob, integer, type SQLiteTable, sqliteTable } from "drizzle-orm/sqlite-core"
import type { fillFunctions } from "../file/fillFunctions.ts"
import { dataSchema } from "./data.ts"
import { raftEntry, raftGroup, readableEntries } from "./raft.ts"
import { cfLock, cfRaft, cfWrite, familyTable, type KeyValueTable, readableKeys, tableOf } from "./rowTables.ts"
import { storeInfo } from "./storeInfo.ts"
import type { View } from "./views.ts"

export interface Version {
  readonly tables: ReadonlyArray<SQLiteTable>
  readonly views: ReadonlyArray<View>
  /** The SQL expressions that compute new columns from the previous version's columns, by table and column name. */
  readonly fills?: Readonly<Record<string, Readonly<Record<string, SQL>>>>
  /** True if no SQL can migrate an earlier version to this one. Such a file must be converted before it is opened. */
  readonly needsConversion?: boolean
}

export type Versions = ReadonlyArray<() => Version>

const call = (name: keyof typeof fillFunctions, ...columns: ReadonlyArray<{ readonly name: string }>): SQL =>
  sql`${sql.raw(name)}${columns.map((column) => sql.identifier(column.name))}`

const dataVersion = (families: ReadonlyArray<KeyValueTable>): Version => ({
  tables: [storeInfo, ...families],
  views: families.map(readableKeys)
})

export const dataVersions: Versions = [
  () =>
    dataVersion(
      columnFamilies.map((cf) =>
        sqliteTable(`cf_${cf}`, { key: blob("key").primaryKey(), value: blob("value").notNull() })
      )
    ),
  // Version 2 adds a checksum to each row.
  () => ({
    ...dataVersion([familyTable("cf_default"), cfLock, cfWrite, cfRaft]),
    fills: Object.fromEntries(
      columnFamilies.map((cf) => [`cf_${cf}`, { sum: call("row_sum", tableOf[cf].key, tableOf[cf].value) }])
    )
  }),
  // Version 3 stores the values of `cf_default` in write order.
  () => dataVersion(columnFamilies.map((cf) => tableOf[cf])),
  // Version 4 adds the raw families.
  () => dataVersion(Object.values(tableOf)),
  // Version 5 stores each family as a tree of blocks.
  () => ({ tables: Object.values(dataSchema), views: [], needsConversion: true })
]

const raftVersion = (...[entry, group]: Parameters<typeof readableEntries>): Version => ({
  tables: [storeInfo, entry, group],
  views: [readableEntries(entry, group)]
})

export const raftVersions: Versions = [
  () =>
    raftVersion(
      sqliteTable("raft_entry", {
        seq: integer("seq").primaryKey(),
        groupId: integer("group_id").notNull(),
        index: integer("log_index").notNull(),
        term: integer("term").notNull(),
        kind: integer("kind").notNull(),
        data: blob("data").notNull()
      }),
      sqliteTable("raft_group", {
        groupId: integer("group_id").primaryKey(),
        truncatedIndex: integer("truncated_index").notNull(),
        truncatedTerm: integer("truncated_term").notNull(),
        firstSeq: integer("first_seq").notNull(),
        state: blob("state")
      })
    ),
  // Version 2 adds a checksum to each row.
  () => {
    const [e, g] = [raftEntry, raftGroup]
    return {
      ...raftVersion(e, g),
      fills: {
        raft_entry: { sum: call("entry_sum", e.seq, e.groupId, e.index, e.term, e.kind, e.data) },
        raft_group: { sum: call("group_sum", g.groupId, g.truncatedIndex, g.truncatedTerm, g.firstSeq, g.state) }
      }
    }
  },
  // Version 3 has the same tables. The number changed because the newest entries can now be in a journal beside the
  // file, which older releases do not read.
  () => raftVersion(raftEntry, raftGroup)
]
