/** The tables of versions 1 to 4 of `data.db`, which had one table per column family and one row per key. */
import type { ColumnFamily } from "@reefkv/engine"
import { sql } from "drizzle-orm"
import { blob, integer, type SQLiteColumn, type SQLiteTable, sqliteTable } from "drizzle-orm/sqlite-core"
import { readableView } from "./views.ts"

export const familyTable = <Name extends string>(name: Name) =>
  sqliteTable(name, {
    key: blob("key", { mode: "buffer" }).primaryKey(),
    /** The row's checksum. See checksum.ts in `@reefkv/engine`. */
    sum: integer("sum").notNull(),
    value: blob("value", { mode: "buffer" }).notNull()
  })

/**
 * A table for values that may be large. Rows are stored in write order, with an index on their keys. Scattered keys
 * then do not cost a page write each, because a few index pages hold many keys.
 */
const valuesTable = <Name extends string>(name: Name) =>
  sqliteTable(name, {
    id: integer("id").primaryKey(),
    key: blob("key", { mode: "buffer" }).notNull().unique(),
    sum: integer("sum").notNull(),
    value: blob("value", { mode: "buffer" }).notNull()
  })

const cfDefault = valuesTable("cf_default")
export const cfLock = familyTable("cf_lock")
export const cfWrite = familyTable("cf_write")
export const cfRaft = familyTable("cf_raft")
const cfRaw = valuesTable("cf_raw")
const cfRawLock = familyTable("cf_raw_lock")
const cfRawWrite = familyTable("cf_raw_write")

export type KeyValueTable = SQLiteTable & Readonly<Record<"key" | "value", SQLiteColumn>>
export type FamilyTable = KeyValueTable & { readonly sum: SQLiteColumn }

export const tableOf: Readonly<Record<ColumnFamily, FamilyTable>> = {
  default: cfDefault,
  lock: cfLock,
  write: cfWrite,
  raft: cfRaft,
  raw: cfRaw,
  raw_lock: cfRawLock,
  raw_write: cfRawWrite
}

/** Shows each key as hex, and as text with a dot for each unprintable byte. */
export const readableKeys = (table: KeyValueTable) => {
  const key = sql.identifier(table.key.name)
  const value = sql.identifier(table.value.name)
  return readableView(
    table,
    sql`SELECT
  hex(${key}) AS key_hex,
  (
    WITH RECURSIVE printed (i, text) AS (
      SELECT 0, ''
      UNION ALL
      SELECT i + 1, text || CASE
        WHEN substr(hex(${key}), 2 * i + 1, 2) BETWEEN '20' AND '7E' THEN CAST(substr(${key}, i + 1, 1) AS TEXT)
        ELSE '.'
      END
      FROM printed
      WHERE i < length(${key})
    )
    SELECT text FROM printed WHERE i = length(${key})
  ) AS key_text,
  length(${value}) AS value_bytes,
  hex(substr(${value}, 1, 64)) AS value_start_hex
FROM ${table}`
  )
}
