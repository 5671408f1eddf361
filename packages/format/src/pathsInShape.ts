/**
 * How a stored shape keeps indexes on paths, and indexes with options, apart from programs that do not know them. Such a program takes
 * `address.city` for the name of a property, and it changes the entries of all indexes in the shape, so it would leave the index stale.
 *
 * - `paths` lists the indexes that have a path. One that is not listed was added by such a program, and its fields are literal.
 * - While there are any, `index` has two more names, at which the writes of such a program fail. Its reads go on.
 * - Such a program can also fill an added index, without any entry. So `paths` says which of them are whole.
 *
 * Indexes with options have two such names of their own, because release 8d504068 removes those of paths with the last path. These
 * indexes are stored only in `withOptions`, which released programs copy without reading it. So none of them fills or removes one.
 */
import { hasOptions, pathsOfIndex } from "./indexPaths.ts"

const pathGuards: ReadonlyArray<string> = [
  // It begins like the fields of an index and is no JSON. Release 4f46eaab throws at every write and delete, and quotes the word.
  '["","",upgrade_reefkv_to_write_a_collection_with_an_index_on_a_path]',
  // Release 646aee5a finds an object in this field of each row, and refuses to write the row. It can still delete rows.
  "__proto__"
]

const optionGuards: ReadonlyArray<unknown> = [
  // The same for releases 4f46eaab and 8d504068. Bun quotes the word after the comma, and Node ten characters on each side of it.
  '["","upgrade",reefkv_must_be_upgraded_to_write_a_collection_with_an_index_that_has_ignoreCase_or_nulls]',
  // Release 646aee5a cannot make the name of a property of this, so it also fails to delete a row. No entry is left without its row,
  // and a count can rely on the entries. It is an array because release 8d504068 calls `includes` on each name when it reads.
  ["upgrade_reefkv", { toString: null }]
]

interface Indexes {
  readonly unique: ReadonlyArray<string>
  readonly index: ReadonlyArray<string>
  readonly adding: ReadonlyArray<{ readonly field: string; readonly unique: boolean; readonly state: string }>
}

interface WithPaths {
  readonly paths?: ReadonlyArray<{ readonly field: string; readonly isWhole: boolean }>
}

interface WithOptions {
  readonly withOptions?: Indexes["adding"]
}

export interface WithLiterals {
  /** Fields of indexes that look like paths, and are names of properties. */
  readonly literal?: ReadonlyArray<string>
}

const namesLikePaths = ({ adding, index, unique }: Indexes): ReadonlyArray<string> =>
  [...new Set([...unique, ...index, ...adding.map(({ field }) => field)])].filter(
    (name) => pathsOfIndex(name).length > 0
  )

/** Whether the index has fields that look like paths, and all of them are names of properties. */
export const isLiteralInShape = ({ literal }: WithLiterals, name: string): boolean => {
  const paths = literal === undefined || hasOptions(name) ? [] : pathsOfIndex(name)
  return paths.length > 0 && paths.every((field) => literal?.includes(field))
}

/** The shape as it is stored. Without an index on a path or with options it is the same. */
export const withGuards = <Shape extends Indexes>(shape: Shape & WithLiterals): object => {
  const whole = (names: ReadonlyArray<string>, unique: boolean) =>
    names.map((field) => ({ field, unique, state: "whole" }))
  const withOptions = [...whole(shape.unique, true), ...whole(shape.index, false), ...shape.adding].filter(
    ({ field }) => hasOptions(field)
  )
  if (withOptions.length === 0) return withPathGuards(shape)
  return withPathGuards({
    ...shape,
    unique: shape.unique.filter((name) => !hasOptions(name)),
    index: [...(optionGuards as ReadonlyArray<string>), ...shape.index.filter((name) => !hasOptions(name))],
    adding: shape.adding.filter(({ field }) => !hasOptions(field)),
    withOptions
  })
}

/** The inverse of `withGuards`. */
export const withoutGuards = <Shape extends Indexes>(stored: Shape & WithPaths & WithOptions): Shape & WithLiterals => {
  const { withOptions = [] } = stored
  const isGuard = (name: unknown) => withOptions.length > 0 && (Array.isArray(name) || optionGuards.includes(name))
  const index = stored.index.filter((name) => !isGuard(name))
  const { withOptions: _, ...shape } = withoutPathGuards<Shape & WithOptions>({ ...stored, index })
  const whole = (unique: boolean) =>
    withOptions.filter((one) => one.state === "whole" && one.unique === unique).map(({ field }) => field)
  // The compiler does not see that a shape without `withOptions` is still a shape.
  return {
    ...shape,
    unique: [...shape.unique, ...whole(true)],
    index: [...shape.index, ...whole(false)],
    adding: [...shape.adding, ...withOptions.filter(({ state }) => state !== "whole")]
  } as unknown as Shape & WithLiterals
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
