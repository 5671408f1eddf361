/**
 * The table `store_info`, which exists in both files. Its name-value rows record the engine, the file's role (`part`),
 * the id shared by the store's two files (`pair_id`), and how much of its journal the file contains.
 */
import { sqliteTable, text } from "drizzle-orm/sqlite-core"

export const storeInfo = sqliteTable("store_info", {
  name: text("name").primaryKey(),
  value: text("value").notNull()
})
