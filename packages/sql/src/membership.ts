/**
 * Makes `in (${list})` test membership. The list stays one parameter, so it can have any length, and all lengths share
 * one prepared statement.
 */
import { cellOf, isBytes } from "./cells.ts"
import { comparedCell, refuseDateForNumber } from "./comparedParameters.ts"
import { elementOf } from "./parameters.ts"
import type { Cell } from "./protocol.ts"
import { isSqliteTime, type Value } from "./text/operands.ts"
import { conversionFor } from "./text/plan.ts"

const memberOf = (value: unknown): string => {
  const json = String(elementOf(value))
  if (isBytes(value)) return `[${json}]`
  return json.startsWith("[") ? JSON.stringify(json) : json
}

const elementsFor = (left: Value, list: ReadonlyArray<unknown>): ReadonlyArray<unknown> => {
  for (const value of list) refuseDateForNumber(value, left)
  const conversion = conversionFor(left)
  if (conversion === "json") return list.map((value) => cellOf(value, "json"))
  if (conversion === undefined && !isSqliteTime(left)) return list
  // Convert an object with `toJSON`, such as a date of a library, by way of its text.
  const plainOf = (value: unknown): Cell => {
    const cell = cellOf(value)
    return typeof value === "object" && typeof cell === "string" && cell.startsWith('"') ? JSON.parse(cell) : cell
  }
  return list.map((value) => comparedCell(value, plainOf(value), left))
}

/** Returns the list's members as JSON, in the encoding of `left`. */
export const membersOf = (list: Iterable<unknown>, left: Value): string =>
  `[${elementsFor(left, [...list])
    .map(memberOf)
    .join()}]`
