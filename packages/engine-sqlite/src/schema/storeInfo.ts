/** The table `store_info`, in both files: engine, part, pair id and how much of its journal the file has, one row per `name`. */
import { sqliteTable, text } from "drizzle-orm/sqlite-core"

export const storeInfo = sqliteTable("store_info", {
  name: text("name").primaryKey(),
  value: text("value").notNull()
})
