/** better-auth's conditions and sort order, with the meaning that its SQL adapters give them. */

import { compareStrings, errorIn } from "@reefkv/database"
import type { CleanedWhere } from "better-auth/adapters"
import type { Model, Row } from "./Model.ts"

export interface Condition {
  readonly field: string
  readonly operator: CleanedWhere["operator"]
  readonly value: unknown
  readonly ignoresCase: boolean
}

/**
 * A row matches if it meets every condition in `all`, and at least one condition in `any`. An empty `any` is ignored.
 */
export interface Filter {
  readonly all: ReadonlyArray<Condition>
  readonly any: ReadonlyArray<Condition>
}

export const filterOf = (model: Model, where: ReadonlyArray<CleanedWhere> = []): Filter => {
  const conditionOf = ({ field, mode, operator, value }: CleanedWhere): Condition => {
    // Convert date strings here. better-auth converts them in writes, but not in conditions.
    const isDate = model.fields.get(field)?.type === "date"
    const typed = (one: unknown) => (isDate && typeof one === "string" ? new Date(one) : one)
    const ignoresCase = mode === "insensitive"
    return { field, operator, value: Array.isArray(value) ? value.map(typed) : typed(value), ignoresCase }
  }
  return {
    all: where.filter(({ connector }) => connector !== "OR").map(conditionOf),
    any: where.filter(({ connector }) => connector === "OR").map(conditionOf)
  }
}

export const oneOf = (field: string, values: ReadonlyArray<unknown>): Filter => ({
  all: [{ field, operator: "in", value: values, ignoresCase: false }],
  any: []
})

/** Converts a value to a primitive with the same equality and sort order. */
export const comparable = (value: unknown): unknown => {
  if (value instanceof Date) return value.getTime()
  return typeof value === "object" && value !== null ? JSON.stringify(value) : (value ?? null)
}

/** Compares two values in the order of an index; null sorts first. Returns NaN if the values have different types. */
export const compare = (first: unknown, second: unknown): number => {
  const [a, b] = [comparable(first), comparable(second)] as [number | null, number | null]
  if (a === b) return 0
  if (a === null || b === null) return a === null ? -1 : 1
  if (typeof a !== typeof b) return Number.NaN
  if (typeof a === "string") return compareStrings(a, String(b))
  return a < b ? -1 : a > b ? 1 : Number.NaN
}

/** Returns the predicate of a condition, for stored values that are not null. */
const testOf = ({ field, ignoresCase, operator, value }: Condition): ((stored: unknown) => boolean) => {
  const folded = (one: unknown) => (ignoresCase && typeof one === "string" ? one.toLowerCase() : comparable(one))
  const wanted = folded(value)
  const inOrder = (holds: (order: number) => boolean) => (stored: unknown) =>
    wanted !== null && holds(compare(stored, value))
  const inText = (method: "includes" | "startsWith" | "endsWith") => (stored: unknown) =>
    wanted !== null && String(folded(stored))[method](String(wanted))
  switch (operator) {
    case "eq":
      return (stored) => folded(stored) === wanted
    case "ne":
      return (stored) => value !== undefined && folded(stored) !== wanted
    case "in":
    case "not_in": {
      const members = new Set([value].flat().map(folded))
      return (stored) => members.has(folded(stored)) === (operator === "in")
    }
    case "lt":
      return inOrder((order) => order < 0)
    case "lte":
      return inOrder((order) => order <= 0)
    case "gt":
      return inOrder((order) => order > 0)
    case "gte":
      return inOrder((order) => order >= 0)
    case "contains":
      return inText("includes")
    case "starts_with":
      return inText("startsWith")
    case "ends_with":
      return inText("endsWith")
    default:
      throw errorIn("reefkvAdapter", `the condition on ${field} has the unknown operator ${operator}`)
  }
}

const rowTestOf = (condition: Condition): ((row: Row) => boolean) => {
  const { field, operator, value } = condition
  const test = testOf(condition)
  const matchesNull =
    (operator === "eq" && value === null) || (operator === "not_in" && Array.isArray(value) && value.length === 0)
  return (row) => ((row[field] ?? null) === null ? matchesNull : test(row[field]))
}

export const matcherOf = (filter: Filter): ((row: Row) => boolean) => {
  const [all, any] = [filter.all.map(rowTestOf), filter.any.map(rowTestOf)]
  return (row) => all.every((test) => test(row)) && (any.length === 0 || any.some((test) => test(row)))
}
