/** The statements on `raft_digest`. */
import { eq, getTableColumns, ne, sql } from "drizzle-orm"
import { createTable } from "../schema/definitions.ts"
import { headerId, raftDigest } from "../schema/digests.ts"
import { storeInfo } from "../schema/storeInfo.ts"
import { build, param, statement } from "../schema/text.ts"

const { entriesSum, groupId, lastIndex, stateSum } = raftDigest

const replace = (id: unknown) => {
  const columns = Object.values(getTableColumns(raftDigest)).map(({ name }) => sql.identifier(name))
  return sql`REPLACE INTO ${raftDigest} ${columns} VALUES ${[id, param, param, param]}`
}

/**
 * Creates the table, and a trigger that detects writes by older releases, which do not maintain the digests. Every
 * release writes `last_record` in each transaction that changes a group. The trigger then deletes the header, which
 * invalidates all digests. This release writes the header again before it commits.
 */
export const createLogDigests = statement(
  () => sql`${sql.raw(createTable(raftDigest))};
    CREATE TRIGGER raft_digest_outdated AFTER INSERT ON ${storeInfo} WHEN new.${sql.identifier(storeInfo.name.name)} = 'last_record'
    BEGIN DELETE FROM ${raftDigest} WHERE ${sql.identifier(groupId.name)} = ${headerId}; END`
)
export const hasLogDigests = statement(() => sql`SELECT 1 FROM sqlite_schema WHERE name = 'raft_digest'`)

export const logDigestHeader = statement(() =>
  build.select({ lastIndex, entriesSum, stateSum }).from(raftDigest).where(eq(groupId, headerId))
)
export const putLogDigestHeader = statement(() => replace(headerId))

export const allLogDigests = statement(() => build.select().from(raftDigest).where(ne(groupId, headerId)))
export const putLogDigest = statement(() => replace(param))
export const deleteLogDigest = statement(() => build.delete(raftDigest).where(eq(groupId, param)))
export const deleteLogDigests = statement(() => build.delete(raftDigest))
