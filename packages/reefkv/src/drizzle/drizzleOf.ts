/** Connects Drizzle's proxy driver for SQLite to `reefkv/sql`. */
import { checkOptions } from "@reefkv/client"
import { errorIn } from "@reefkv/database"
import type { Sql, SqlResult, SqlStatement } from "@reefkv/sql"
import type { Logger } from "drizzle-orm"
import { drizzle, type SqliteRemoteDatabase } from "drizzle-orm/sqlite-proxy"
import { exactQuery, parseNested } from "./nestedRows.ts"

/** The options of `drizzleOf`. */
export interface DrizzleOptions<Schema> {
  /** The tables and their relations, for relational queries. */
  readonly schema?: Schema
  /** Drizzle's logger of queries. */
  readonly logger?: boolean | Logger
}

/** A Drizzle database without the methods that write. Its `batch` runs all queries on one snapshot. */
export type DrizzleReader<Schema extends Record<string, unknown>> = Omit<
  SqliteRemoteDatabase<Schema>,
  "insert" | "update" | "delete" | "transaction" | "run"
>

interface Query extends SqlStatement {
  readonly method: string
}

interface Answer {
  readonly rows: Array<unknown>
}

const answerOf = ({ columns, rows }: SqlResult, relations: ReadonlyArray<string>, method: string): Answer => {
  for (const at of relations.map((name) => columns.lastIndexOf(name))) {
    for (const row of rows) if (typeof row[at] === "string") row[at] = parseNested(row[at])
  }
  // For `get` Drizzle expects the row itself, or undefined, although its type says otherwise.
  return { rows: method === "get" ? (rows[0] as Array<unknown>) : rows }
}

/** Returns a Drizzle database that runs `select` and relational queries on the result of `openSql`. */
export const drizzleOf = <Schema extends Record<string, unknown> = Record<string, never>>(
  sql: Sql,
  options: DrizzleOptions<Schema> = {}
): DrizzleReader<Schema> => {
  if (typeof sql !== "function" || typeof sql.batch !== "function")
    throw errorIn("drizzleOf", "the first argument must be the result of openSql")
  checkOptions("drizzleOf", options, ["schema", "logger"])
  // Detect Drizzle 1.0, which takes an object of executors instead of two callbacks. Its relational queries and types
  // differ too.
  if (drizzle.length < 3)
    throw errorIn("drizzleOf", "drizzle-orm 1.0 is not supported: npm install drizzle-orm@0.45", "refused")
  const batch = async (queries: ReadonlyArray<Query>): Promise<Array<Answer>> => {
    const exact = queries.map((query) => ({ ...query, ...exactQuery(query.sql) }))
    const { results } = await sql.batch(exact.map(({ params = [], sql }) => ({ sql, params })))
    return exact.map(({ method, relations }, at) => answerOf(results[at]!, relations, method))
  }
  return drizzle(async (text, params, method) => (await batch([{ sql: text, params, method }]))[0]!, batch, options)
}
