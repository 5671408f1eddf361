/** Implements `sum` of a list. */
import type { AnyCollection } from "../definitions/Collection.ts"
import { ColumnReader, columnOf } from "../ordering/columns.ts"
import type { Listed, Pages } from "../queries/Query.ts"
import type { Shapes } from "../shapes/shapes.ts"

/** Neumaier's compensated summation: it collects the rounding errors, and adds them at the end. */
export class Sum {
  private rounded = 0
  private error = 0

  add(value: number): void {
    const { rounded } = this
    const next = rounded + value
    this.error += Math.abs(rounded) >= Math.abs(value) ? rounded - next + value : value - next + rounded
    this.rounded = next
  }

  get total(): number {
    // Leave out the compensation if the sum is infinite, because `error` is then NaN.
    return Number.isFinite(this.rounded) ? this.rounded + this.error : this.rounded
  }
}

/** Computes an answer from the rows of a list. */
export type Report<Answer> = (rows: Pages<Listed>) => Promise<Answer>

/** Validates the argument of `sum`, and returns the function that sums the rows. */
export const summing = (shapes: Shapes, definition: AnyCollection, on: unknown): Report<number> => {
  const reader = new ColumnReader(shapes, definition, [
    columnOf(definition.name, on, "sum", "sum of", definition.schema)
  ])
  return async (rows) => {
    const sum = new Sum()
    await reader.forEach(rows, (key) => sum.add(reader.numberAt(0, key)))
    return sum.total
  }
}
