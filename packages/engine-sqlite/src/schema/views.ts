import { getTableName, type SQL } from "drizzle-orm"
import type { SQLiteTable } from "drizzle-orm/sqlite-core"

/** A SQL view for people who inspect a file with a SQLite tool. The engine does not use the views. */
export interface View {
  readonly name: string
  readonly query: SQL
}

export const readableView = (table: SQLiteTable, query: SQL): View => ({
  name: `${getTableName(table)}_readable`,
  query
})
