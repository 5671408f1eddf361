/**
 * Chooses the calls that a statement needs for the present contents of its columns (contents.ts). Most statements need
 * none. Must be called after the tables have reached the query's timestamp.
 */
import { errorIn } from "@reefkv/database"
import { contentsOf } from "./contents.ts"
import type { Call } from "./rewrites.ts"
import type { Order, TextComparison } from "./text/exactness.ts"
import { type Operand, sourcesOf } from "./text/operands.ts"

/** The types of which a statement's own parameters or literals have a value that SQLite would sort as text. */
export type FarOperands = Readonly<Record<Order["type"], boolean>>

export const needsKeys = ({ columns, isComparison, type }: Order, far: FarOperands): boolean =>
  (isComparison === true && far[type]) || columns.some((column) => contentsOf(column).hasMisordered)

const refuseOrder = ({ columns, type }: Order): never => {
  const values = type === "date" ? "dates outside the years 0 to 9999" : "bigints beyond 64 bits"
  const advice = "Select the value with a name in a subquery, and sort or compare that name in the outer query"
  throw errorIn("sql", `the order of ${columns[0]?.name} involves ${values}, which cannot be sorted here. ${advice}`)
}

/** Returns the calls from the outermost to the innermost, for those that have the same span. */
export const orderCalls = (orders: ReadonlyArray<Order>): Array<Call> => {
  const compounds = new Map(orders.flatMap(({ compound }) => (compound ? [[compound.start, compound] as const] : [])))
  return [
    ...Array.from(compounds.values(), (span): Call => ({ ...span, conversion: "subquery", column: "" })),
    ...orders.flatMap((order) =>
      (order.operands ?? refuseOrder(order)).map(
        ({ end, start }): Call => ({ start, end, conversion: `${order.type}_key`, column: "", text: order.text })
      )
    ),
    ...orders.flatMap(
      ({ result, type }): Array<Call> =>
        result === undefined ? [] : [{ ...result, conversion: `${type}_of_key`, column: "" }]
    )
  ]
}

/** A computed operand can have any spelling, and has no index to lose. One that passes a Date on has its spelling. */
const mayBeSpelledOtherwise = (operand: Operand): boolean =>
  (operand.literal === undefined &&
    operand.type !== "null" &&
    !operand.passed?.length &&
    sourcesOf(operand).length === 0) ||
  sourcesOf(operand).some((column) => contentsOf(column).hasOtherSpelling)

/**
 * For a comparison with a Date, returns whether its operands must be converted to the spelling of that Date. Throws if a
 * column has only values whose order among dates is unknown.
 */
export const needsSpelling = ({ isRange, operands }: TextComparison): boolean => {
  for (const columns of isRange ? operands.map(sourcesOf) : []) {
    const foreign = columns.find((column) => contentsOf(column).hasOtherTime)
    if (foreign === undefined || columns.some((one) => one.type === "date" || contentsOf(one).hasIsoText)) continue
    const advice = "Pass a value in the column's own format, such as date.getTime()"
    throw errorIn("sql", `${foreign.name} is compared with a Date, but holds no ISO timestamps. ${advice}`)
  }
  return operands.some(mayBeSpelledOtherwise)
}

export const spellingCalls = ({ operands }: TextComparison): Array<Call> =>
  operands.map(({ end, start, type }) => ({
    start,
    end,
    conversion: type === "scalar" ? "computed_time" : "timestamp",
    column: ""
  }))
