/** The statements that inspect a `data.db` of version 1 to 4 before it is converted. */
import { type ColumnFamily, columnFamilies } from "@reefkv/engine"
import { eq, sql } from "drizzle-orm"
import { tableOf } from "../schema/rowTables.ts"
import { build, family, param, statement } from "../schema/text.ts"

/**
 * Returns a row if the file has any data. The raw families can be left out, because they never have
 * rows while all other families are empty.
 */
export const anyRow = statement(
  () =>
    sql`SELECT 1 WHERE ${sql.join(
      columnFamilies.map((cf) => sql`EXISTS (SELECT ${tableOf[cf].key} FROM ${tableOf[cf]})`),
      sql` OR `
    )}`
)

/** Selects the value and the checksum of a key, in versions 2 to 4. */
export const getRow = statement((cf: ColumnFamily) => {
  const table = tableOf[cf]
  return build.select({ value: table.value, sum: table.sum }).from(table).where(eq(table.key, param))
}, family)

/** Selects the value of a key in version 1, which has no checksums. */
export const getValue = statement((cf: ColumnFamily) => {
  const table = tableOf[cf]
  return build.select({ value: table.value }).from(table).where(eq(table.key, param))
}, family)
