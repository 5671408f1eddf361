import { getTableName, type SQL } from "drizzle-orm"
import type { SQLiteTable } from "drizzle-orm/sqlite-core"

/** A view for people with a SQLite tool. The engine reads none. */
export interface View {
  readonly name: string
  readonly query: SQL
}

export const readableView = (table: SQLiteTable, query: SQL): View => ({
  name: `${getTableName(table)}_readable`,
  query
})
