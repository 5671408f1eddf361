/**
 * Index entries are made of rows as they are stored, but a read gives an absent field the default of the reader's schema. So for
 * each such field the collection has a list of gaps: the rows that a writer without the default has stored without the field.
 * A search reads the listed rows beside its index. A writer with the default later stores it in them.
 */

import { eachElement, stepsOf } from "./indexPaths.ts"
import { copyOf } from "./values.ts"

/** A default that is the same for every row, at the field or at one of its parents. */
export interface ConstantDefault {
  readonly steps: ReadonlyArray<string>
  readonly value: unknown
}

/** A field for which writers list the gaps, as the shape stores it. */
export interface DefaultedField {
  readonly field: string
  /** Names for the defaults and transforms by which some definition can give the field a value. */
  readonly sources: ReadonlyArray<string>
  /** The rows from before the newest source have been visited. */
  readonly isListed: boolean
  /** Programs have written the collection before it had the newest source. */
  readonly isLate: boolean
  /** The next two fields keep unique indexes unique. They apply to rows of this version. */
  readonly version: number
  readonly constants: ReadonlyArray<ConstantDefault>
  /** Only the schema can compute the value, and the existing rows have not shown that it leaves the field absent. */
  readonly isComputed: boolean
}

const lacks = (value: unknown, steps: ReadonlyArray<string>, at: number): boolean => {
  if (value === undefined) return true
  const step = steps[at]
  if (step === undefined || typeof value !== "object" || value === null) return false
  if (step !== eachElement) return !Object.hasOwn(value, step) || lacks(Reflect.get(value, step), steps, at + 1)
  return Array.isArray(value) && value.some((element) => lacks(element, steps, at + 1))
}

/** Whether the field or a parent is absent, in any element on its path. A read never replaces null. */
export const lacksField = (row: unknown, field: string): boolean =>
  typeof row === "object" &&
  row !== null &&
  lacks(row, Object.hasOwn(row, field) ? [field] : (stepsOf(field) ?? [field]), 0)

/** Puts the default wherever its parent exists and it is absent. Returns whether that has changed `row`. */
export const addConstant = (row: unknown, { steps: [step, ...steps], value }: ConstantDefault): boolean => {
  if (step === undefined || typeof row !== "object" || row === null) return false
  if (step === eachElement) {
    return Array.isArray(row) && row.map((element) => addConstant(element, { steps, value })).includes(true)
  }
  const found: unknown = Object.hasOwn(row, step) ? Reflect.get(row, step) : undefined
  if (steps.length > 0) return addConstant(found, { steps, value })
  return found === undefined && Reflect.set(row, step, copyOf(value))
}
