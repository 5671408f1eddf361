/**
 * Keeps index searches correct for fields with a default. Index entries are built from rows as they are stored, but a
 * read fills an absent field with the default from the reader's schema. The index alone would therefore miss such rows.
 *
 * For each such field, the collection keeps a list of gaps: the rows that were stored without the field, by a writer
 * whose schema has no default. A search reads the listed rows in addition to its index. A writer that has the default
 * later stores it in those rows.
 */

import { eachElement, stepsOf } from "./indexPaths.ts"
import { copyOf } from "./values.ts"

/** A default that is the same for every row. It applies to the indexed field itself or to one of its parents. */
export interface ConstantDefault {
  readonly steps: ReadonlyArray<string>
  readonly value: unknown
}

/** The shape's record of a field for which writers must list the gaps. */
export interface DefaultedField {
  readonly field: string
  /**
   * Identifiers of the defaults and transforms through which any definition of the collection can give the field a
   * value.
   */
  readonly sources: ReadonlyArray<string>
  /** True once the rows written before the newest source was added have been scanned for gaps. */
  readonly isListed: boolean
  /** True if programs had already written to the collection before the newest source was added. */
  readonly isLate: boolean
  /** The row version to which `constants` and `isComputed` apply. These two fields serve to enforce unique indexes. */
  readonly version: number
  readonly constants: ReadonlyArray<ConstantDefault>
  /**
   * True if only the schema can compute the value, and the existing rows have not shown that the schema leaves the
   * field absent.
   */
  readonly isComputed: boolean
}

const lacks = (value: unknown, steps: ReadonlyArray<string>, at: number): boolean => {
  if (value === undefined) return true
  const step = steps[at]
  if (step === undefined || typeof value !== "object" || value === null) return false
  if (step !== eachElement) return !Object.hasOwn(value, step) || lacks(Reflect.get(value, step), steps, at + 1)
  return Array.isArray(value) && value.some((element) => lacks(element, steps, at + 1))
}

/**
 * True if the field or one of its parents is absent, in any array element along its path. Null does not count as
 * absent, because a read never replaces null with a default.
 */
export const lacksField = (row: unknown, field: string): boolean =>
  typeof row === "object" &&
  row !== null &&
  lacks(row, Object.hasOwn(row, field) ? [field] : (stepsOf(field) ?? [field]), 0)

/** Sets the default wherever the field is absent but its parent exists. Returns whether `row` was changed. */
export const addConstant = (row: unknown, { steps: [step, ...steps], value }: ConstantDefault): boolean => {
  if (step === undefined || typeof row !== "object" || row === null) return false
  if (step === eachElement) {
    return Array.isArray(row) && row.map((element) => addConstant(element, { steps, value })).includes(true)
  }
  const found: unknown = Object.hasOwn(row, step) ? Reflect.get(row, step) : undefined
  if (steps.length > 0) return addConstant(found, { steps, value })
  return found === undefined && Reflect.set(row, step, copyOf(value))
}
