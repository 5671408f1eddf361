/**
 * Finds the places of a statement that are right for ordinary values, but not for all that a column can hold. Converting
 * their operands always would cost their indexes, so exactCalls.ts converts them only where the contents require it.
 */
import type { Column } from "../protocol.ts"
import {
  type Comparison,
  type Operand,
  parametersOf,
  type Sorted,
  type Span,
  sourcesOf,
  type Uses
} from "./operands.ts"

/** A sort, a range comparison, a minimum or a maximum that involves dates or bigints. */
export interface Order extends Omit<Sorted, "value" | "operand"> {
  readonly type: "date" | "bigint"
  readonly columns: ReadonlyArray<Column>
  /** The operands that need an order key. Undefined if the statement has no place for that. */
  readonly operands: ReadonlyArray<Span> | undefined
  /** True if an operand can be a parameter or a literal, so that the columns alone do not tell its values. */
  readonly isComparison?: boolean
}

/** A comparison of parameters with text or untyped values. It compares times if one of the parameters is a Date. */
export interface TextComparison {
  readonly parameters: ReadonlyArray<number>
  /** The parameters that the other operands pass on. Those operands are converted in their place. */
  readonly passed: ReadonlyArray<number>
  readonly operands: ReadonlyArray<Operand>
  readonly isRange: boolean
}

const orderOf = (columns: ReadonlyArray<Column>, rest: Omit<Order, "columns" | "type">): Array<Order> => {
  const type = (["date", "bigint"] as const).find((one) => columns.some((column) => column.type === one))
  return type === undefined ? [] : [{ ...rest, type, columns: columns.filter((column) => column.type === type) }]
}

const isOneExpression = ({ count, end, start }: Operand): boolean => start < end && count === undefined

export const ordersOf = ({ comparisons, sorted }: Uses): ReadonlyArray<Order> => [
  ...sorted.flatMap(({ operand, value, ...rest }) =>
    orderOf(sourcesOf(value), { ...rest, operands: operand && [operand] })
  ),
  ...comparisons.flatMap(({ isRange, operands, result }) => {
    const spans = operands.every(isOneExpression) ? operands : undefined
    return isRange ? orderOf(operands.flatMap(sourcesOf), { operands: spans, result, isComparison: true }) : []
  })
]

const mayBeText = ({ type }: Operand): boolean =>
  type === undefined || type === "string" || type === "any" || type === "scalar" || type === "null"

const comparesText = ({ operands, result }: Comparison): boolean =>
  // A call such as `max` returns its operand, so a conversion would change its result.
  result === undefined && operands.every(mayBeText)

export const textComparisonsOf = ({ comparisons }: Uses): ReadonlyArray<TextComparison> =>
  comparisons.filter(comparesText).flatMap(({ isRange, operands }) => {
    const parameters = operands.flatMap(parametersOf)
    const others = operands.filter((one) => one.parameter === undefined && one.start < one.end)
    const passed = others.flatMap((one) => one.passed ?? [])
    return parameters.length + passed.length === 0 ? [] : { parameters, passed, operands: others, isRange }
  })
