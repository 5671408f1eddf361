/** Checks and converts the parameters of a statement. */
import { errorIn } from "@reefkv/database"
import { cellOf, hasKind, isDate } from "./cells.ts"
import type { Cell } from "./protocol.ts"

export const isList = (value: unknown): value is Iterable<unknown> => Array.isArray(value) || hasKind(value, "Set")

const checkParameter = (name: string, value: unknown): void => {
  if (value === undefined) throw errorIn("sql", `${name} is undefined. Pass null for NULL`)
  if (value instanceof Promise) throw errorIn("sql", `${name} is a promise. Await it first; queries cannot be nested`)
  if (isDate(value) && Number.isNaN(Number(value)))
    throw errorIn("sql", `${name} is an invalid Date. Check the date first, or pass null for NULL`)
  if (typeof value === "function" || typeof value === "symbol") throw errorIn("sql", `${name} is a ${typeof value}`)
}

/**
 * Converts an element of a list to JSON. `json_each` must return each number and bigint exactly as a column holds it,
 * or the list would match no row.
 */
export const elementOf = (value: unknown): Cell => {
  if (Number.isSafeInteger(value)) return String(value)
  // Write large numbers with an exponent. JSON.stringify would write null for an infinity, and rounded digits for a
  // number such as 2^60, which SQLite reads as another integer.
  if (typeof value === "number" && Math.abs(value) > Number.MAX_SAFE_INTEGER)
    return value.toExponential().replace("Infinity", "9e999")
  if (Number.isNaN(value)) return "null"
  return typeof value === "bigint" && cellOf(value) === value ? value : (cellOf(value, "json") ?? "null")
}

export const parameterOf = (value: unknown, index: number): Cell => {
  if (typeof value === "number" || typeof value === "string") return cellOf(value)
  const name = `parameter ${index + 1}`
  checkParameter(name, value)
  const list = isList(value) ? [...value] : []
  for (const element of list) checkParameter(`an element of ${name}`, element)
  try {
    return isList(value) ? `[${list.map(elementOf).join()}]` : cellOf(value)
  } catch (error) {
    throw errorIn("sql", `${name} cannot be converted to JSON: ${error}`)
  }
}
