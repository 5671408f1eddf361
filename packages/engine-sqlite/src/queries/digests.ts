/** The SQL statements for the table `row_digest`, and for computing the digest of a range of rows. */
import type { ColumnFamily } from "@reefkv/engine"
import { and, desc, eq, getTableColumns, gt, gte, inArray, lt, type SQL, sql } from "drizzle-orm"
import { unknown } from "../digest/RangeDigest.ts"
import { tableOf } from "../schema/data.ts"
import { createTable } from "../schema/definitions.ts"
import { bytesOf, rowDigest, weightOf } from "../schema/digests.ts"
import { storeInfo } from "../schema/storeInfo.ts"
import { build, family, flag, param, statement } from "../schema/text.ts"

const { position, rows } = rowDigest

/** Every release writes one of these to `store_info` in each transaction that changes rows, except in a bulk load. */
const progressNames = ["last_batch", "needed_batch", "pair_id"]

/**
 * Creates the table, and a trigger that detects writes by older releases, which do not maintain the digests. The
 * trigger runs on every write, and deletes the header, which invalidates all digests. This release writes the header
 * again before it commits.
 */
export const createDigests = statement(() => {
  const name = sql`new.${sql.identifier(storeInfo.name.name)}`
  return sql`${sql.raw(createTable(rowDigest))};
    CREATE TRIGGER row_digest_outdated AFTER INSERT ON ${storeInfo} WHEN ${inArray(name, progressNames)}
    BEGIN DELETE FROM ${rowDigest} WHERE ${sql.identifier(position.name)} = x''; END`
})

export const hasDigests = statement(() => sql`SELECT 1 FROM sqlite_schema WHERE name = 'row_digest'`)

/** The last digest before a position. */
export const digestBefore = statement(() =>
  build.select().from(rowDigest).where(lt(position, param)).orderBy(desc(position)).limit(1)
)
/** Selects the first stored position that is greater than the parameter. */
export const positionAfter = statement(() =>
  build.select({ position }).from(rowDigest).where(gt(position, param)).orderBy(position).limit(1)
)
/** Selects the first position at or after the parameter whose rows have no digest yet. */
export const unknownFrom = statement(() =>
  build
    .select({ position })
    .from(rowDigest)
    .where(and(gte(position, param), eq(rows, unknown)))
    .orderBy(position)
    .limit(1)
)
/**
 * Sums the rows and bytes of the digests in a range of positions. The third column is negative if a digest has no
 * totals.
 */
export const digestSums = statement(
  () =>
    sql`SELECT total(${rows}), total(${rowDigest.bytes}), coalesce(min(${rows}), 0)
      FROM ${rowDigest} WHERE ${and(gte(position, param), lt(position, param))}`
)
export const putDigest = statement(() => {
  const columns = Object.values(getTableColumns(rowDigest))
  return sql`REPLACE INTO ${rowDigest} ${columns.map(({ name }) => sql.identifier(name))} VALUES ${columns.map(() => param)}`
})
/** Deletes the digests in a range. Parameters: the inclusive start position and the exclusive end position. */
export const deleteDigests = statement(() =>
  build.delete(rowDigest).where(and(gte(position, param), lt(position, param)))
)

/**
 * The size of the longest row that certainly fits in its page. A longer row can continue on overflow pages, which can
 * be outdated while the page with its checksum is current. The values of such rows must therefore be read.
 */
const onePageBytesMax = 900

/**
 * Computes the `Totals` of a range. With `checksValues`, it calls the function `check_row(key, sum, value)` for each
 * long row.
 *
 * A table with row ids is joined to its index explicitly, and the two keys are compared. SQLite would otherwise trust
 * the key in the index. An outdated index entry whose row id has been reused would then count as the new row.
 */
export const rowTotals = statement(
  (cf: ColumnFamily, hasEnd: boolean, checksValues: boolean) => {
    const table = tableOf[cf]
    const hasRowIds = "id" in getTableColumns(table)
    const [entry, row] = [sql`entry`, hasRowIds ? sql`stored` : sql`entry`]
    const column = (from: SQL, { name }: { readonly name: string }) => sql`${from}.${sql.identifier(name)}`
    const [key, sum, value] = [column(entry, table.key), column(row, table.sum), column(row, table.value)]
    const join = hasRowIds
      ? sql` LEFT JOIN ${table} AS stored NOT INDEXED ON stored.rowid = entry.rowid AND +${column(row, table.key)} = ${key}`
      : undefined
    const bytes = bytesOf(key, value)
    const check = checksValues
      ? sql`, count(iif(${bytes} > ${onePageBytesMax}, check_row(${key}, ${sum}, ${value}), NULL))`
      : undefined
    return sql`SELECT count(*), total(${bytes}), coalesce(sum(${weightOf(sum)}), 0) & 0xffffffff${check}
      FROM ${table} AS entry${join} WHERE ${and(gte(key, param), hasEnd ? lt(key, param) : undefined)}`
  },
  family,
  flag("hasEnd"),
  flag("checksValues")
)
