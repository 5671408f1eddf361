/**
 * Generates the SQL that migrates a file from one schema version to the next. Drizzle's own generator is not used,
 * because it supports neither STRICT nor WITHOUT ROWID.
 */
import { getTableColumns, getTableName, type SQL, sql } from "drizzle-orm"
import { getTableConfig, type SQLiteColumn, type SQLiteTable } from "drizzle-orm/sqlite-core"
import { sqlText } from "./text.ts"
import type { Version } from "./versions.ts"

const columnsOf = (table: SQLiteTable): ReadonlyArray<SQLiteColumn> => Object.values(getTableColumns(table))
const list = (parts: ReadonlyArray<SQL>): SQL => sql.join([...parts], sql.raw(", "))
const named = ({ name }: { readonly name: string }): SQL => sql`${sql.identifier(name)}`

/**
 * Returns the CREATE TABLE statement. Every table is STRICT. A table whose primary key is not an integer is WITHOUT
 * ROWID, so that its rows are stored directly in the primary key's B-tree.
 */
export const createTable = (table: SQLiteTable): string => {
  const { checks, columns, foreignKeys, indexes, name, primaryKeys, uniqueConstraints } = getTableConfig(table)
  const hasMore =
    [checks, foreignKeys, indexes, primaryKeys, uniqueConstraints].some(({ length }) => length > 0) ||
    columns.some((column) => column.default !== undefined || column.generated !== undefined)
  if (hasMore) throw new Error(`table ${name} has a constraint, index or default that definitions.ts cannot write`)
  const definitions = columns.map((column) => {
    const { isUnique, notNull, primary } = column
    const words = [
      column.getSQLType().toUpperCase(),
      primary && "PRIMARY KEY",
      notNull && "NOT NULL",
      isUnique && "UNIQUE"
    ]
    return sql`${sql.identifier(column.name)} ${sql.raw(words.filter(Boolean).join(" "))}`
  })
  const hasRowId = columns.some((column) => column.primary && column.getSQLType() === "integer")
  return sqlText(
    sql`CREATE TABLE ${table} (${list(definitions)}) ${sql.raw(hasRowId ? "STRICT" : "WITHOUT ROWID, STRICT")}`
  )
}

/**
 * Returns the statements that copy a table's rows into its new definition, in key order. If the new table adds an
 * integer primary key, the rows are numbered in that order.
 */
const rebuildTable = (before: SQLiteTable, after: SQLiteTable, fills: Readonly<Record<string, SQL>>): Array<string> => {
  const old = sql.identifier(`${getTableName(before)}_old`)
  const kept = new Set(columnsOf(before).map(({ name }) => name))
  const columns = columnsOf(after).filter(({ name }) => kept.has(name) || name in fills)
  const values = columns.map((column) => fills[column.name] ?? named(column))
  const key = columnsOf(before).filter(({ primary }) => primary)
  return [
    sqlText(sql`ALTER TABLE ${before} RENAME TO ${old}`),
    createTable(after),
    sqlText(
      sql`INSERT INTO ${after} (${list(columns.map(named))}) SELECT ${list(values)} FROM ${old} ORDER BY ${list(key.map(named))}`
    ),
    sqlText(sql`DROP TABLE ${old}`)
  ]
}

export const noTables: Version = { tables: [], views: [] }

export const statementsBetween = (before: Version, after: Version): Array<string> => {
  const find = ({ tables }: Version, table: SQLiteTable) =>
    tables.find((one) => getTableName(one) === getTableName(table))
  return [
    // Drop the views first, because SQLite would rewrite them to refer to the renamed old tables.
    ...before.views.map((view) => sqlText(sql`DROP VIEW ${named(view)}`)),
    ...before.tables
      .filter((table) => find(after, table) === undefined)
      .map((table) => sqlText(sql`DROP TABLE ${table}`)),
    ...after.tables.flatMap((table) => {
      const old = find(before, table)
      if (old === undefined) return [createTable(table)]
      if (createTable(old) === createTable(table)) return []
      return rebuildTable(old, table, after.fills?.[getTableName(table)] ?? {})
    }),
    ...after.views.map((view) => sqlText(sql`CREATE VIEW ${named(view)} AS ${view.query}`))
  ]
}
