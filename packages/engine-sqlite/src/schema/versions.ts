/**
 * The versions of both files, oldest first; the last one is the schema of `data.ts` or `raft.ts`. A migration is the difference
 * between two of them (`migrations.ts`).
 *
 * To change a table: copy its present definition into the versions here that have it, change it in the schema, add a version, and run
 * `bun run generate`.
 * A released version never changes; `test/schema/schema.test.ts` compares each with what the releases wrote.
 */
import { columnFamilies } from "@reefkv/engine"
import { type SQL, sql } from "drizzle-orm"
import { blob, integer, type SQLiteTable, sqliteTable } from "drizzle-orm/sqlite-core"
import { cfLock, cfRaft, cfWrite, familyTable, type KeyValueTable, readableKeys, tableOf } from "./data.ts"
import type { fillFunctions } from "./fillFunctions.ts"
import { raftEntry, raftGroup, readableEntries } from "./raft.ts"
import { storeInfo } from "./storeInfo.ts"
import type { View } from "./views.ts"

export interface Version {
  readonly tables: ReadonlyArray<SQLiteTable>
  readonly views: ReadonlyArray<View>
  /** The values of new columns, from the columns of the version before: table → column → expression. */
  readonly fills?: Readonly<Record<string, Readonly<Record<string, SQL>>>>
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
  // Each row has a checksum.
  () => ({
    ...dataVersion([familyTable("cf_default"), cfLock, cfWrite, cfRaft]),
    fills: Object.fromEntries(
      columnFamilies.map((cf) => [`cf_${cf}`, { sum: call("row_sum", tableOf[cf].key, tableOf[cf].value) }])
    )
  }),
  // The values of `cf_default` are stored in the order of their writes.
  () => dataVersion(columnFamilies.map((cf) => tableOf[cf])),
  // The raw families.
  () => dataVersion(Object.values(tableOf))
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
  // Each row has a checksum.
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
  // The same tables, but the newest entries can be in a journal beside the file, which older programs do not read.
  () => raftVersion(raftEntry, raftGroup)
]
