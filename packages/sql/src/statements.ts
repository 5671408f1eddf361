/** Checks a caller's statements before any table is built for them, and converts their parameters. */
import { errorIn } from "@reefkv/database/internal"
import { kindOf, shown } from "@reefkv/format"
import { cellOf } from "./cells.ts"
import type { BoundStatement, Cell } from "./protocol.ts"
import type { SqlResult, SqlStatement } from "./types.ts"

const spaceAndComments = /^(?:\s+|--[^\n]*|\/\*[\s\S]*?\*\/)*/
const readingStart = /^(?:explain\s+query\s+plan\s+)?(?:select|with|values)\b/i

const checkParameter = (name: string, value: unknown): void => {
  if (value === undefined) throw errorIn("sql", `${name} is undefined. Pass null for NULL`)
  if (value instanceof Promise) throw errorIn("sql", `${name} is a promise. Await it first; queries cannot be nested`)
  if (typeof value === "function" || typeof value === "symbol") throw errorIn("sql", `${name} is a ${typeof value}`)
}

/** `json_each` must return each number and bigint as its column holds it, or the list would match no row. */
const elementOf = (value: unknown): Cell => {
  // JSON would have null for an infinity, and for 2^60 rounded digits, which SQLite reads as another integer.
  if (typeof value === "number" && Math.abs(value) > Number.MAX_SAFE_INTEGER)
    return value.toExponential().replace("Infinity", "9e999")
  return typeof value === "bigint" && cellOf(value) === value ? value : (cellOf(value, "json") ?? "null")
}

const parameterOf = (value: unknown, index: number): Cell => {
  const name = `parameter ${index + 1}`
  checkParameter(name, value)
  const isList = Array.isArray(value) || (typeof value === "object" && value !== null && kindOf(value) === "Set")
  const list = isList ? [...(value as Iterable<unknown>)] : []
  for (const element of list) checkParameter(`an element of ${name}`, element)
  try {
    return isList ? `[${list.map(elementOf).join()}]` : cellOf(value)
  } catch (error) {
    throw errorIn("sql", `${name} cannot be converted to JSON: ${error}`)
  }
}

const boundStatementOf = (statement: SqlStatement | undefined): BoundStatement => {
  const { params = [], sql } = statement ?? {}
  if (typeof sql !== "string" || !Array.isArray(params))
    throw errorIn("sql", `a statement must be { sql: string, params?: array }, got ${shown(statement)}`)
  if (sql.includes("\0")) throw errorIn("sql", "the statement contains a NUL, after which SQLite would ignore it")
  // A PRAGMA acts while it is prepared, and SQLite calls ATTACH and BEGIN read-only. So they must not reach the thread.
  const text = sql.replace(spaceAndComments, "")
  if (!readingStart.test(text)) throw errorIn("sql", `only SELECT is allowed, got ${shown(text.split(/\s/, 1)[0])}`)
  return { sql: text, params: Array.from(params, parameterOf) }
}

export const boundStatementsOf = (statements: ReadonlyArray<SqlStatement>): Array<BoundStatement> => {
  if (!Array.isArray(statements)) throw errorIn("sql", `the statements must be an array, got ${shown(statements)}`)
  return Array.from(statements, boundStatementOf)
}

export const statementOfTemplate = (text: TemplateStringsArray, params: ReadonlyArray<unknown>): SqlStatement => {
  if (!Array.isArray(text))
    throw errorIn("sql", "write sql`…` without parentheses, so that values are bound. For a string, use sql.batch")
  // JavaScript passes undefined for a part with an invalid escape, such as \1.
  if (text.some((part) => typeof part !== "string"))
    throw errorIn("sql", "the template has an invalid escape sequence. Write each backslash twice")
  return { sql: text.join("?"), params }
}

export const objectsOf = ({ columns, rows }: SqlResult): Array<Record<string, unknown>> => {
  const twice = columns.find((name, i) => columns.indexOf(name) < i)
  if (twice !== undefined) throw errorIn("sql", `the result has two columns named ${twice}. Rename one with AS`)
  // Each copy already has its own properties, so a column named __proto__ is assigned like any other.
  const empty: Record<string, unknown> = Object.fromEntries(columns.map((name) => [name, null]))
  return rows.map((row) => {
    const object = { ...empty }
    for (let i = 0; i < columns.length; i++) object[columns[i]!] = row[i]
    return object
  })
}
