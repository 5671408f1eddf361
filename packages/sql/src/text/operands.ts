/** What the analysis of a statement knows about an expression, and about the places where its encoding matters. */
import type { Column } from "../protocol.ts"
import type { ColumnType } from "../types.ts"

/**
 * A column type means that the value has the encoding of such a column. The other types are:
 *
 * - `day`, `seconds` and `subseconds`: the text of SQLite's `date()`, `datetime()` and `datetime(…, 'subsec')`
 * - `mixed date`: a date column or a fallback in any spelling, as in `coalesce(at, '2027-01-01')`
 * - `scalar`: any other computed value that is not JSON
 */
export type ValueType = ColumnType | "day" | "seconds" | "subseconds" | "mixed date" | "scalar" | "null"

export interface Value {
  /** Undefined if the type is unknown. Such a value causes no conversion and no refusal. */
  readonly type?: ValueType | undefined
  /** The column from which the value comes. */
  readonly column?: Column | undefined
  /** Set if the value is one of several operands: all columns whose cells it can be, whatever their types. */
  readonly sources?: ReadonlyArray<Column> | undefined
  /** The parameters that the value passes on, as `coalesce(?, 0)` or the column of a subquery does. */
  readonly passed?: ReadonlyArray<number> | undefined
}

/** Offsets in the statement's text. */
export interface Span {
  readonly start: number
  readonly end: number
}

export interface Operand extends Value, Span {
  readonly literal?: "string" | "integer" | "float" | "boolean"
  /** Set if the operand is only a `?`: the index of its parameter. With `count`, it stands for that many parameters. */
  readonly parameter?: number | undefined
  readonly count?: number | undefined
  /** Set if the operand is only an unqualified name or a number, which ORDER BY looks up among the result columns. */
  readonly word?: string | undefined
  /** The parts of a row value, such as `(at, id)`. */
  readonly items?: ReadonlyArray<Operand>
}

export interface Comparison {
  /** The first operand is compared with each of the others. `between` and `in` have more than two. */
  readonly operands: ReadonlyArray<Operand>
  readonly isRange: boolean
  /** Set for a call that returns one of the compared operands, such as `max`: the span of that call. */
  readonly result?: Span | undefined
}

/** A term of an ORDER BY, or the argument of the aggregate `min` or `max`. */
export interface Sorted {
  readonly value: Value
  /** The text to put a call around. Undefined if a call would change the meaning there. */
  readonly operand: Span | undefined
  /** What the call needs in place of a term that only refers to a result column. */
  readonly text?: string | Span | undefined
  /** Set for the term of a compound SELECT, which allows no call: the span of all its parts. */
  readonly compound?: Span | undefined
  /** Set for an aggregate: the span of its call. */
  readonly result?: Span | undefined
}

export interface Uses {
  readonly comparisons: Array<Comparison>
  /** Each `left in (?)`, where the parameter may be a list. */
  readonly memberships: Array<{ readonly left: Operand; readonly mark: Operand }>
  readonly asText: Array<Operand>
  readonly asNumber: Array<Operand>
  readonly sorted: Array<Sorted>
  /** The result columns that SQLite names after their text, because they have no alias. */
  readonly unnamed: Array<Span>
}

export const isSqliteTime = ({ type }: Value): boolean => type === "day" || type === "seconds" || type === "subseconds"

export const isNumber = ({ type }: Value): boolean => type === "number" || type === "integer" || type === "bigint"

export const isDate = ({ type }: Value): boolean => type === "date" || type === "mixed date"

export const parametersOf = ({ count = 1, parameter }: Pick<Operand, "count" | "parameter">): Array<number> =>
  parameter === undefined ? [] : Array.from({ length: count }, (_, i) => parameter + i)

export const sourcesOf = ({ column, sources }: Value): ReadonlyArray<Column> => sources ?? (column ? [column] : [])

const passedBy = (value: Value & Partial<Operand>): ReadonlyArray<number> => value.passed ?? parametersOf(value)

/** Drops what describes the text of an expression, because a reference to its column has another text. */
export const referenceTo = (value: Value): Value => {
  const { column, sources, type } = value
  return { column, passed: passedBy(value), sources, type }
}

/** The value of an expression that returns one of several operands, such as `coalesce`, `case` or `union`. */
export const oneOf = (choices: ReadonlyArray<Value & Partial<Operand>>): Value => ({
  ...commonValueOf(choices),
  sources: [...new Set(choices.flatMap(sourcesOf))],
  passed: [...new Set(choices.flatMap(passedBy))]
})

const commonValueOf = (choices: ReadonlyArray<Value & Partial<Operand>>): Value => {
  const all = choices.filter(({ type }) => type !== "null")
  const { column, type } = all.find((one) => one.column !== undefined) ?? all[0] ?? {}
  const others = all.filter((one) => one.type !== type)
  if (others.length === 0) return { column, type }
  const areFallbacks = others.every(
    (one) => one.literal || one.parameter !== undefined || isSqliteTime(one) || isDate(one)
  )
  if (isDate({ type })) return areFallbacks ? { column, type: "mixed date" } : {}
  if (all.some((one) => one.type === "number") && !all.some((one) => one.type === "json" || one.type === "any"))
    return { column, type: "number" }
  return {}
}

/** The value of `+`, `-`, `*` or `%`. It keeps the type `number` if only such a column makes the result a REAL. */
export const arithmeticOf = (operands: ReadonlyArray<Operand>): Value => {
  const real = operands.find(({ type }) => type === "number")
  const isExact = ({ literal, parameter, type }: Operand): boolean =>
    type === "number" || type === "integer" || literal === "integer" || parameter !== undefined
  return real !== undefined && operands.every(isExact) ? { column: real.column, type: "number" } : { type: "scalar" }
}
