/** The statements on the table `blocks`. */
import { desc, eq, gt, sql } from "drizzle-orm"
import { blocks } from "../schema/data.ts"
import { build, param, statement } from "../schema/text.ts"

const { data, id } = blocks

export const anyBlock = statement(() => build.select({ id }).from(blocks).limit(1))

export const readBlock = statement(() => build.select({ data }).from(blocks).where(eq(id, param)))

/** Joins the rows whose ids are in a JSON array. CROSS JOIN makes the array the outer loop, which keeps its order. */
export const readBlocks = statement(
  () =>
    sql`SELECT CAST(group_concat(${data}, '') AS BLOB) FROM json_each(${param}) AS sought CROSS JOIN ${blocks} ON ${id} = sought.value`
)

export const blocksAbove = statement(() => build.select().from(blocks).where(gt(id, param)).orderBy(desc(id)))

/**
 * Parameters: id, data. OR FAIL, which does not undo a partial statement, is enough because the whole transaction is
 * rolled back after a failure.
 */
export const writeBlock = statement(() => {
  const column = sql.identifier(data.name)
  return sql`INSERT OR FAIL INTO ${blocks} VALUES (${param}, ${param}) ON CONFLICT DO UPDATE SET ${column} = excluded.${column}`
})

export const deleteBlock = statement(() => build.delete(blocks).where(eq(id, param)))
