/**
 * Decides what a statement needs so that the copy's encodings give right rows: which operands are converted, and which
 * uses are refused. Only operands of a known type cause either.
 */
import { type Conversion, plainValueAdvice } from "../conversions.ts"
import type { Call } from "../rewrites.ts"
import { type Order, ordersOf, type TextComparison, textComparisonsOf } from "./exactness.ts"
import {
  type Comparison,
  isDate,
  isNumber,
  isSqliteTime,
  type Operand,
  parametersOf,
  type Uses,
  type Value
} from "./operands.ts"

export interface Plan {
  /** Why the statement is refused, whatever its parameters are. */
  refusal?: string
  /** The calls that convert operands other than parameters. */
  readonly calls: Array<Call>
  /** For each compared parameter, the value with which it is compared. */
  readonly compared: Map<number, { readonly other: Value }>
  /** The parameters that an expression passes on to a comparison with a number, each with that number. */
  readonly passedToNumbers: Map<number, Value>
  readonly orders: ReadonlyArray<Order>
  readonly textComparisons: ReadonlyArray<TextComparison>
}

export const nameOf = ({ column }: Value): string => column?.name ?? "an expression"

/** True for a JSON column whose value can be a string, a date or a bigint, which JSON puts in quotes. */
const hasQuotes = ({ column, type }: Value): boolean =>
  type === "json" && column?.scalars?.some((scalar) => scalar !== "number" && scalar !== "boolean") === true

/** The conversion for the parameters and the string literals that are compared with this value. */
export const conversionFor = (value: Value): Conversion | undefined => {
  if (isDate(value)) return value.type === "date" ? "date" : "label"
  if (value.type === "json")
    return value.column && (value.column.scalars?.some((one) => one !== "number") ? "json" : "number")
  return value.type === "bigint" || value.type === "boolean" ? value.type : undefined
}

const orderRefusal = (value: Value): string =>
  `${nameOf(value)} holds JSON, whose strings have quotes, do not sort like text, and are greater than any number. ` +
  `${plainValueAdvice(nameOf(value))}. For only its numbers, also test typeof(${nameOf(value)}) <> 'text'`

const convert = (plan: Plan, { end, start }: Operand, conversion: Call["conversion"], other: Value): void => {
  if (start < end) plan.calls.push({ start, end, conversion, column: nameOf(other) })
}

/** Passes a long integer literal as text, because SQLite would round it to a float if it exceeds 64 bits. */
const keepDigits = (plan: Plan, { end, literal, start, word = "" }: Operand): void => {
  if (literal === "integer" && /^-?\d{19,}$/.test(word))
    plan.calls.push({ start, end, conversion: "bigint", column: "", text: `'${word}'` })
}

/** Converts computed JSON, and refuses an operand whose plain value a union column holds in another form. */
const planAgainstJson = (plan: Plan, json: Value, operand: Operand): void => {
  const type = operand.literal ?? operand.type
  if (type === "json" && operand.column === undefined) convert(plan, operand, "number", json)
  const differs = json.column?.scalars?.some((scalar) => scalar === type && scalar !== "number")
  if (differs && operand.literal !== "string")
    plan.refusal ??= `${nameOf(json)} holds JSON text, but is compared with a plain ${type}. ${plainValueAdvice(nameOf(json))}`
}

/** The value whose encoding all operands need. The first operand is compared with each of the others. */
const leaderOf = ({ isRange, operands }: Comparison): Value | undefined => {
  const [first, ...rest] = operands
  const date = operands.find(isDate)
  if (date === undefined) return first?.type ? first : rest.find(({ type }) => type !== undefined && type !== "null")
  // Text that is no timestamp has no order among dates. But it can equal an operand that is not always a date.
  const allowsLabels = !isRange && first?.type !== "date" && rest.some(({ type }) => type !== "date")
  return { column: date.column, type: allowsLabels ? "mixed date" : "date" }
}

const planComparison = (plan: Plan, comparison: Comparison): void => {
  const { isRange, operands } = comparison
  const leader = leaderOf(comparison)
  if (leader === undefined) return
  const conversion = conversionFor(leader)
  const json = operands.find(({ column, type }) => type === "json" && column !== undefined)
  for (const operand of operands) {
    if (isRange && hasQuotes(operand)) plan.refusal ??= orderRefusal(operand)
    if (json !== undefined) planAgainstJson(plan, json, operand)
    if (operand !== leader && isNumber(leader))
      for (const index of operand.passed ?? []) plan.passedToNumbers.set(index, leader)
    if (operand.parameter !== undefined) {
      for (const index of parametersOf(operand)) plan.compared.set(index, { other: leader })
    } else if (conversion === "date" || conversion === "label") {
      // `at is true` tests the value, and would become a comparison with a converted operand.
      if (operand.type !== "date" && operand.type !== "null" && operand.literal !== "boolean")
        convert(plan, operand, isSqliteTime(operand) ? "strftime" : conversion, leader)
    } else if (conversion !== undefined && operand.literal === "string") convert(plan, operand, conversion, leader)
    else if (conversion === "bigint") keepDigits(plan, operand)
  }
}

export const planOf = (uses: Uses): Plan => {
  const { asNumber, asText, comparisons, sorted } = uses
  const plan: Plan = {
    calls: [],
    compared: new Map(),
    passedToNumbers: new Map(),
    orders: ordersOf(uses),
    textComparisons: textComparisonsOf(uses)
  }
  for (const operand of asText) if (operand.type === "number") convert(plan, operand, "whole", operand)
  for (const comparison of comparisons) planComparison(plan, comparison)
  const [date, quoted] = [
    asNumber.find(({ type }) => type === "date"),
    sorted.map(({ value }) => value).find(hasQuotes)
  ]
  if (date !== undefined) {
    const name = nameOf(date)
    plan.refusal ??= `the date ${name} is used as a number, which would be only its year. Write unixepoch(${name}), date(${name}) or strftime('%Y', ${name})`
  }
  if (quoted !== undefined) plan.refusal ??= orderRefusal(quoted)
  return plan
}
