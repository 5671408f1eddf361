/** The statements on `store_info`. */
import type { Database } from "better-sqlite3"
import { sql } from "drizzle-orm"
import { storeInfo } from "../schema/storeInfo.ts"
import { build, param, prepareRows, statement } from "./text.ts"

export const allInfo = statement(() => build.select().from(storeInfo))

/** Parameters: name, value. */
export const setInfo = statement(() => {
  const columns = [storeInfo.name, storeInfo.value].map(({ name }) => sql.identifier(name))
  return sql`REPLACE INTO ${storeInfo} ${columns} VALUES (${param}, ${param})`
})

/** 32 hex digits. */
export const randomId = statement(() => sql`SELECT lower(hex(randomblob(16)))`)

export const readInfo = (db: Database): ReadonlyMap<string, string> =>
  new Map(prepareRows<readonly [string, string]>(db, allInfo()).all())
