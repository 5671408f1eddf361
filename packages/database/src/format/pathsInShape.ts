/**
 * Protects indexes on paths, and indexes with options, from older releases that do not know them. An older release
 * would read `address.city` as the name of a single property, and so would leave the index stale when it writes rows.
 * The stored shape prevents this as follows:
 *
 * - `paths` lists the indexes that are on a path. An index that is not listed was added by an older release, and its
 *   fields are literal property names.
 * - While the collection has an index on a path, `index` contains two extra names, called guards. They make the writes
 *   of older releases fail, while reads keep working.
 * - An older release may mark a newly added index as filled without creating any entry. `paths` therefore also records
 *   which indexes are really complete.
 *
 * Indexes with options have two separate guards, because release 8d504068 removes the path guards together with the
 * last index on a path. Indexes with options are stored only in `withOptions`, which older releases copy without
 * reading it, so no older release fills or removes them.
 */
import {
  type Indexes,
  indexesExcept,
  indexesPlus,
  indexesWhere,
  withFoldGuard,
  withoutFoldGuard
} from "./foldsInShape.ts"
import { hasOptions, pathsOfIndex } from "./indexPaths.ts"

const pathGuards: ReadonlyArray<string> = [
  // This name begins like a JSON list of fields, but is invalid JSON. Release 4f46eaab throws at every write and
  // delete, and its error quotes the advice.
  '["","",upgrade_reefkv_to_write_a_collection_with_an_index_on_a_path]',
  // Release 646aee5a reads this field of each row, finds an object, and refuses to write the row. That release can
  // still delete rows.
  "__proto__"
]

const optionGuards: ReadonlyArray<unknown> = [
  // This name is invalid JSON, so releases 4f46eaab and 8d504068 throw at every write and delete. Bun's error quotes
  // the word after the comma, and Node's error quotes ten characters on each side of that comma.
  '["","upgrade",reefkv_must_be_upgraded_to_write_a_collection_with_an_index_that_has_ignoreCase_or_nulls]',
  // Release 646aee5a cannot convert this value to a property name, so it fails to write and also to delete a row. No
  // index entry is therefore left without its row, and a count can rely on the entries. The value is an array because
  // release 8d504068 calls `includes` on each name when it reads.
  ["upgrade_reefkv", { toString: null }]
]

/**
 * Stops the writes of releases that do not know the field `converting`, in the same way as the guard of foldsInShape.ts.
 */
const conversionGuard = '["","wait",reefkv_refuses_writes_until_db_indexed_has_converted_the_rows,""]/i'

/** Adds the guard of a conversion to a shape that needs it. */
const withConversionGuard = <Shape extends Indexes>(shape: Shape & { readonly converting?: string }): Shape =>
  shape.converting === undefined ? shape : { ...shape, index: [conversionGuard, ...shape.index] }

interface WithPaths {
  readonly paths?: ReadonlyArray<{ readonly field: string; readonly isWhole: boolean }>
}

interface WithOptions {
  readonly withOptions?: Indexes["adding"]
}

export interface WithLiterals {
  /** The indexed fields that look like paths, but are literal property names. */
  readonly literal?: ReadonlyArray<string>
}

const namesLikePaths = ({ adding, index, unique }: Indexes): ReadonlyArray<string> =>
  [...new Set([...unique, ...index, ...adding.map(({ field }) => field)])].filter(
    (name) => pathsOfIndex(name).length > 0
  )

/** True if the index has fields that look like paths, and all of these fields are literal property names. */
export const isLiteralInShape = ({ literal }: WithLiterals, name: string): boolean => {
  const paths = literal === undefined || hasOptions(name) ? [] : pathsOfIndex(name)
  return paths.length > 0 && paths.every((field) => literal?.includes(field))
}

/**
 * Converts a shape to its stored form, with guards. A shape without an index on a path or with options is unchanged.
 */
export const withGuards = <Shape extends Indexes>(plain: Shape & WithLiterals): object => {
  const shape = withFoldGuard(withConversionGuard(plain))
  const withOptions = indexesWhere(shape, hasOptions)
  if (withOptions.length === 0) return withPathGuards(shape)
  const others = indexesExcept(shape, hasOptions)
  const index = [...(optionGuards as ReadonlyArray<string>), ...others.index]
  return withPathGuards({ ...shape, ...others, index, withOptions })
}

/** The inverse of `withGuards`. */
export const withoutGuards = <Shape extends Indexes>(stored: Shape & WithPaths & WithOptions): Shape & WithLiterals => {
  const { withOptions = [] } = stored
  const isGuard = (name: unknown) => withOptions.length > 0 && (Array.isArray(name) || optionGuards.includes(name))
  const index = stored.index.filter((name) => !isGuard(name))
  const { withOptions: _, ...shape } = withoutPathGuards<Shape & WithOptions>({ ...stored, index })
  // The compiler does not see that a shape without `withOptions` is still a shape.
  const rest = shape as unknown as Shape & WithLiterals
  return withoutFoldGuard({
    ...rest,
    ...indexesPlus(
      rest,
      withOptions.filter(({ field }) => field !== conversionGuard)
    )
  })
}

const withPathGuards = <Shape extends Indexes>({ literal = [], ...shape }: Shape & WithLiterals): object => {
  const { index, unique } = shape
  const paths = namesLikePaths(shape)
    .filter((field) => !isLiteralInShape({ literal }, field))
    .map((field) => ({ field, isWhole: unique.includes(field) || index.includes(field) }))
  return paths.length === 0 ? shape : { ...shape, index: [...pathGuards, ...index], paths }
}

const withoutPathGuards = <Shape extends Indexes>(stored: Shape & WithPaths): Shape & WithLiterals => {
  const { paths = [], ...rest } = stored
  const unfilled = paths.filter(({ isWhole }) => !isWhole).map(({ field }) => field)
  const hidden = paths.length === 0 ? [] : [...pathGuards, ...unfilled]
  const refilled = unfilled
    .filter((field) => stored.unique.includes(field) || stored.index.includes(field))
    .map((field) => ({ field, unique: stored.unique.includes(field), state: "writes" }))
  const shape = {
    ...rest,
    unique: stored.unique.filter((field) => !hidden.includes(field)),
    index: stored.index.filter((field) => !hidden.includes(field)),
    adding: [...stored.adding, ...refilled]
  }
  const literal = namesLikePaths(shape)
    .filter((name) => !paths.some(({ field }) => field === name))
    .flatMap(pathsOfIndex)
  // The compiler does not see that a shape without `paths` is still a shape.
  return (literal.length === 0 ? shape : { ...shape, literal }) as unknown as Shape & WithLiterals
}
