/** The statements on `raft.db`. Parameters and results that are whole rows have the order of the schema's columns. */
import { between, eq, getTableColumns, gt, sql } from "drizzle-orm"
import { raftEntry, raftGroup } from "../schema/raft.ts"
import { build, countParam, param, statement } from "../schema/text.ts"

const { data, groupId, index, kind, seq, sum, term } = raftEntry

export const insertEntry = statement(() =>
  build
    .insert(raftEntry)
    .values({ seq: param, groupId: param, index: param, term: param, kind: param, sum: param, data: param })
)

/** Parameters: the first row and the last one. */
export const deleteEntries = statement(() => build.delete(raftEntry).where(between(seq, param, param)))
export const readEntries = statement(() =>
  build
    .select({ seq, term, kind, sum, data })
    .from(raftEntry)
    .where(between(seq, param, param))
    .orderBy(seq)
)

/**
 * Selects entries with the length of their data instead of the data. Parameters: the row number after which to start,
 * and the row limit.
 */
export const entryHeads = statement(() =>
  build
    .select({ seq, groupId, index, term, kind, sum, bytes: sql`length(${data})` })
    .from(raftEntry)
    .where(gt(seq, param))
    .orderBy(seq)
    .limit(countParam)
)

export const allGroups = statement(() => build.select().from(raftGroup))
export const anyGroup = statement(() => build.select({ id: raftGroup.groupId }).from(raftGroup).limit(1))
export const deleteGroup = statement(() => build.delete(raftGroup).where(eq(raftGroup.groupId, param)))

/** Inserts or replaces a group. The SQL is written by hand, because Drizzle's builder has no REPLACE. */
export const replaceGroup = statement(() => {
  const columns = Object.values(getTableColumns(raftGroup))
  return sql`REPLACE INTO ${raftGroup} ${columns.map(({ name }) => sql.identifier(name))} VALUES ${columns.map(() => param)}`
})
