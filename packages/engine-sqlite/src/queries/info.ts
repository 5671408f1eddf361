/** The statements on `store_info`. */
import { eq, sql } from "drizzle-orm"
import { storeInfo } from "../schema/storeInfo.ts"
import { build, param, statement } from "../schema/text.ts"

export const allInfo = statement(() => build.select().from(storeInfo))

/** Parameter: name. */
export const getInfo = statement(() =>
  build.select({ value: storeInfo.value }).from(storeInfo).where(eq(storeInfo.name, param))
)

/** Parameters: name, value. */
export const setInfo = statement(() => {
  const columns = [storeInfo.name, storeInfo.value].map(({ name }) => sql.identifier(name))
  return sql`REPLACE INTO ${storeInfo} ${columns} VALUES (${param}, ${param})`
})

/** Parameter: name. */
export const deleteInfo = statement(() => build.delete(storeInfo).where(eq(storeInfo.name, param)))

/** Generates a random id of 32 hex digits. */
export const randomId = statement(() => sql`SELECT lower(hex(randomblob(16)))`)
