/**
 * Turns drizzle's queries into SQL text for `scripts/generate.ts`. The engine runs that SQL directly on better-sqlite3.
 * Using drizzle at run time would slow down each start by loading it, and each key by its mapping of parameters and
 * rows.
 */
import { allFamilies, type ColumnFamily } from "@reefkv/engine"
import { type Placeholder, type SQLWrapper, sql } from "drizzle-orm"
import { drizzle } from "drizzle-orm/better-sqlite3"
import { SQLiteSyncDialect } from "drizzle-orm/sqlite-core"

export const dialect = new SQLiteSyncDialect()
/** Builds queries without a connection. */
export const build = drizzle.mock()

/** A parameter. They are bound in the order in which they appear in the statement. */
export const param = sql.raw("?")
/**
 * A parameter for LIMIT or OFFSET. It is written as an expression, because with a bare `?` SQLite would prepare the
 * statement again at each call.
 */
export const countParam = sql.raw("+?") as unknown as Placeholder

/** Returns the SQL text of a query, with its constants inlined. */
export const sqlText = (query: SQLWrapper): string => dialect.sqlToQuery(query.getSQL().inlineParams()).sql

/** An argument that chooses between the texts of a query. `type` is its type in the generated code. */
export interface Choice<Value> {
  readonly name: string
  readonly type: string
  readonly values: ReadonlyArray<Value>
}

export const family: Choice<ColumnFamily> = { name: "cf", type: "ColumnFamily", values: allFamilies }
export const flag = (name: string): Choice<boolean> => ({ name, type: "boolean", values: [false, true] })
export const oneOf = <const Value extends string>(name: string, ...values: ReadonlyArray<Value>): Choice<Value> => ({
  name,
  type: values.map((value) => JSON.stringify(value)).join(" | "),
  values
})

export interface Query {
  readonly choices: ReadonlyArray<Choice<unknown>>
  /** The SQL text for each combination of arguments. The key is the arguments joined by commas. */
  readonly texts: ReadonlyMap<string, string>
}

export const statement = <Args extends ReadonlyArray<unknown>>(
  query: (...args: Args) => SQLWrapper,
  ...choices: NoInfer<{ [Index in keyof Args]: Choice<Args[Index]> }>
): Query => {
  const all: ReadonlyArray<Choice<unknown>> = choices
  const combinations = all.reduce<ReadonlyArray<ReadonlyArray<unknown>>>(
    (heads, { values }) => heads.flatMap((head) => values.map((value) => [...head, value])),
    [[]]
  )
  // Each combination has one value of each choice, in the order of the arguments.
  return { choices: all, texts: new Map(combinations.map((args) => [args.join(), sqlText(query(...(args as Args)))])) }
}
