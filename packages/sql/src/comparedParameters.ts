/** Gives a parameter the encoding of the value with which it is compared, or refuses it. */
import { errorIn } from "@reefkv/database"
import { cellOf, isDate } from "./cells.ts"
import { conversions, numberRefusal } from "./conversions.ts"
import { isList } from "./parameters.ts"
import type { Cell } from "./protocol.ts"
import { isNumber, isSqliteTime, type Value } from "./text/operands.ts"
import { conversionFor, nameOf } from "./text/plan.ts"

/** Spells a Date like the result of `date()` or `datetime()`. It keeps all parts that are not zero. */
const inSqliteSpelling = (iso: string, { type }: Value): string => {
  if (type === "day") return iso.replace("T00:00:00.000Z", "")
  const text = iso.replace("T", " ").slice(0, -1)
  return type === "seconds" ? text.replace(/\.000$/, "") : text
}

/** Throws if a Date is compared with a number. SQLite would take its text as greater than any number. */
export const refuseDateForNumber = (value: unknown, other: Value): void => {
  if (isNumber(other) && isDate(value)) throw errorIn("sql", numberRefusal(nameOf(other)))
}

/** `value` is the parameter as the caller gave it, and `cell` is its ordinary conversion. */
export const comparedCell = (value: unknown, cell: Cell, other: Value): Cell => {
  if (isSqliteTime(other)) return isDate(value) ? inSqliteSpelling(String(cell), other) : cell
  refuseDateForNumber(value, other)
  const conversion = conversionFor(other)
  if (conversion === undefined) return cell
  if (conversion === "json") {
    const type = isDate(value) ? "date" : typeof value
    if (type !== "string" && other.column?.scalars?.includes(type)) return cellOf(value, "json")
  }
  try {
    return conversions[conversion](cell, nameOf(other))
  } catch (error) {
    throw error instanceof Error ? errorIn("sql", error.message) : error
  }
}

/** Throws if the parameter is a list, and `other` holds single values. SQLite would compare the list's JSON text. */
export const refuseWholeList = (value: unknown, index: number, other: Value): void => {
  if (!isList(value) || other.type === "json" || other.type === "any") return
  throw errorIn(
    "sql",
    `parameter ${index + 1} is a list, but is compared with ${nameOf(other)} as one value. For its elements, write ` +
      `in (\${list}) or not in (\${list}) in a template, or else in (select value from json_each(?)). For its text, pass JSON.stringify(list)`
  )
}
