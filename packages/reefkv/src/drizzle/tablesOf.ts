/** Makes Drizzle's tables from collections, and converts the values of their columns. */
import { errorIn, shown } from "@reefkv/database"
import type { ColumnType, SqlCollection, SqlTable } from "@reefkv/sql"
import { type Cell, type Column, cellOf, layoutOf, timestampOf } from "@reefkv/sql"
import { customType, type SQLiteColumnBuilderBase, type SQLiteTable, sqliteTable } from "drizzle-orm/sqlite-core"
import type { DrizzleTable } from "./DrizzleTable.ts"

type Decoder = (cell: Cell, column: string) => unknown

const refuseRounding = (cell: Cell, column: string): never => {
  throw errorIn("drizzle", `${shown(cell)} cannot be converted exactly to the type of ${column}`, "invalid-argument")
}

const asNumber: Decoder = (cell, column) => {
  if (typeof cell !== "bigint") return cell
  return BigInt(Number(cell)) === cell ? Number(cell) : refuseRounding(cell, column)
}

/** Reads text without a zone as UTC, which is how SQLite's date functions write it. */
const asDate: Decoder = (cell, column) => {
  const date = new Date((typeof cell === "string" && timestampOf(cell)?.iso) || Number.NaN)
  if (!Number.isNaN(date.getTime())) return date
  const advice = "Correct the row, or compute a date with datetime(), as in datetime(seconds, 'unixepoch')"
  throw errorIn("drizzle", `${shown(cell)} is no ISO timestamp, which the type of ${column} needs. ${advice}`)
}

const asBigint: Decoder = (cell, column) => {
  if (typeof cell === "number") return Number.isSafeInteger(cell) ? BigInt(cell) : refuseRounding(cell, column)
  return typeof cell === "string" && /^[+-]?\d+$/.test(cell) ? BigInt(cell) : cell
}

/**
 * The decoder for each column type. Drizzle never calls a decoder for NULL. With `mapWith`, a decoder also gets
 * computed values, such as a sum. The cell of a faulty row can have another type, and is returned as it is, unless it
 * could also be a wrongly computed date or bigint.
 */
const decoders: Readonly<Record<ColumnType, Decoder>> = {
  string: (cell) => cell,
  any: (cell) => cell,
  number: asNumber,
  integer: asNumber,
  bigint: asBigint,
  boolean: (cell) => (typeof cell === "number" || typeof cell === "bigint" ? Boolean(cell) : cell),
  date: asDate,
  json: (cell, column) => (typeof cell === "string" ? JSON.parse(cell) : asNumber(cell, column))
}

const columnOf = (table: string, { name, type }: Column): SQLiteColumnBuilderBase => {
  const label = `${table}.${name}`
  return customType<{ data: unknown; driverData: unknown }>({
    dataType: () => type,
    fromDriver: (cell) => decoders[type](cell as Cell, label),
    // Convert only JSON values here. `reefkv/sql` checks and converts all other parameters, and refuses `undefined`.
    toDriver: (value) => (type === "json" && value !== undefined ? cellOf(value, type) : value)
  })(name)
}

const tableOf = (given: SqlCollection | SqlTable): SQLiteTable => {
  const { fields, keys, name } = layoutOf(given).layout
  const declared = ("collection" in given && given.columns) || {}
  // Refuse a field without a known column type. Its TypeScript type could promise a Date where the query returns text.
  const unstated = fields.find((field) => field.type === "any" && !Object.hasOwn(declared, field.name))
  if (unstated !== undefined) {
    const advice = "Pass { collection, columns } with the types of such fields to both tablesOf and openSql"
    throw errorIn("tablesOf", `the schema of ${name} states no single type for ${shown(unstated.name)}. ${advice}`)
  }
  return sqliteTable(name, Object.fromEntries([...keys, ...fields].map((one) => [one.name, columnOf(name, one)])))
}

/**
 * Returns a Drizzle table for each property: `tablesOf({ users, orders })`. Pass the same values as to `openSql`,
 * including their options. A field whose schema states no single type needs an entry in the option `columns`.
 */
export const tablesOf = <const All extends Record<string, SqlCollection | SqlTable>>(
  all: All
): { [Name in keyof All & string]: DrizzleTable<Name, All[Name]> } => {
  // The argument must be an object, because the types of joins need each table's name as a literal type. A collection's
  // type lacks its name, so the property names supply it.
  if (typeof all !== "object" || all === null || Array.isArray(all) || Array.isArray(all["keyTypes"]))
    throw errorIn("tablesOf", "pass an object of collections, as in tablesOf({ users, orders })")
  return Object.fromEntries(Object.entries(all).map(([name, given]) => [name, tableOf(given)])) as never
}
