/**
 * Turns drizzle's queries into SQL, each once and at its first use. The engine runs them on better-sqlite3 directly, because drizzle's
 * mapping of parameters and rows would be paid for each key.
 */
import type { Database, Statement } from "better-sqlite3"
import { type Placeholder, type SQLWrapper, sql } from "drizzle-orm"
import { drizzle } from "drizzle-orm/better-sqlite3"
import { SQLiteSyncDialect } from "drizzle-orm/sqlite-core"

export const dialect = new SQLiteSyncDialect()
/** Builds queries without a connection. */
export const build = drizzle.mock()

/** A parameter. They are bound in the order in which they stand in the statement. */
export const param = sql.raw("?")
/** For a LIMIT or OFFSET that is just a parameter, SQLite prepares the statement again at each call. */
export const countParam = sql.raw("+?") as unknown as Placeholder

/** Constants become part of the text. */
export const textOf = (query: SQLWrapper): string => dialect.sqlToQuery(query.getSQL().inlineParams()).sql

/** The text of a query. Arguments are told apart by their text. */
export const statement = <Args extends ReadonlyArray<string | number | boolean>>(
  query: (...args: Args) => SQLWrapper
): ((...args: Args) => string) => {
  const texts = new Map<string, string>()
  return (...args) => {
    const name = args.join()
    if (!texts.has(name)) texts.set(name, textOf(query(...args)))
    return texts.get(name)!
  }
}

export type RowStatement<Row> = Statement<Array<Uint8Array | number>, Row>

/**
 * Prepares a statement that returns rows as arrays. `Row` is not checked: the library only has types for rows as objects.
 * It follows from the query and the STRICT tables.
 */
export const prepareRows = <Row>(db: Database, text: string): RowStatement<Row> =>
  db.prepare<Array<Uint8Array | number>, Row>(text).raw()
