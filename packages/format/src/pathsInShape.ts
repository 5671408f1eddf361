/**
 * How a stored shape keeps indexes on paths apart from programs that know no paths. Such a program takes `address.city` for the name
 * of a property, and it changes the entries of all indexes in the shape, so it would leave the index stale.
 *
 * - `paths` lists the indexes that have a path. One that is not listed was added by such a program, and its fields are literal.
 * - While there are any, `index` has two more names, at which the writes of such a program fail. Its reads go on.
 * - Such a program can also fill an added index, without any entry. So `paths` says which of them are whole.
 */
import { pathsOfIndex } from "./indexPaths.ts"

const guards: ReadonlyArray<string> = [
  // It begins like the fields of an index and is no JSON. Release 4f46eaab throws at every write and delete, and quotes the word.
  '["","",upgrade_reefkv_to_write_a_collection_with_an_index_on_a_path]',
  // Release 646aee5a finds an object in this field of each row, and refuses to write the row. It can still delete rows.
  "__proto__"
]

interface Indexes {
  readonly unique: ReadonlyArray<string>
  readonly index: ReadonlyArray<string>
  readonly adding: ReadonlyArray<{ readonly field: string; readonly unique: boolean; readonly state: string }>
}

interface WithPaths {
  readonly paths?: ReadonlyArray<{ readonly field: string; readonly isWhole: boolean }>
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
  const paths = literal === undefined ? [] : pathsOfIndex(name)
  return paths.length > 0 && paths.every((field) => literal?.includes(field))
}

/** The shape as it is stored. Without an index on a path it is the same. */
export const withPathGuards = <Shape extends Indexes>({ literal = [], ...shape }: Shape & WithLiterals): object => {
  const { index, unique } = shape
  const paths = namesLikePaths(shape)
    .filter((field) => !isLiteralInShape({ literal }, field))
    .map((field) => ({ field, isWhole: unique.includes(field) || index.includes(field) }))
  return paths.length === 0 ? shape : { ...shape, index: [...guards, ...index], paths }
}

/** The inverse of `withPathGuards`. */
export const withoutPathGuards = <Shape extends Indexes>(stored: Shape & WithPaths): Shape & WithLiterals => {
  const { paths = [], ...rest } = stored
  const unfilled = paths.filter(({ isWhole }) => !isWhole).map(({ field }) => field)
  const hidden = paths.length === 0 ? [] : [...guards, ...unfilled]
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
