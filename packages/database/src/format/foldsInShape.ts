/**
 * Protects an index that ignores the case of only some fields from releases 0.5 to 0.12, which cannot maintain it.
 * (pathsInShape.ts stops the releases before them, as for any index with options.) In a stored or exported shape, the
 * kind and state of such an index are in `partlyFolded`, which those releases copy without reading it. What they see
 * instead are complete plain indexes, which no backfill touches:
 *
 * - First a guard. They throw at it before they write or delete a row, and before they drop an index that follows it.
 * - Then the name of each such index, because their repair deletes the entries of an index that is not listed. It keeps
 *   an entry if its row exists and computing the row's entries throws, which the nested array in the name ensures.
 *
 * The name is valid JSON, because it stays in `fresh` and `dropped` when those releases may write again. It begins with
 * an empty field, so that their tools do not take it for an index on the declared fields.
 */
import { isPartlyFolded } from "./indexPaths.ts"

/**
 * The array is invalid JSON, and the error quotes the advice. Because of `/i`, older releases do not parse the name when
 * they read, when they store the shape, or when they look for the index of a reference.
 */
const guard = '["","upgrade",reefkv_must_be_upgraded_to_write_a_collection_with_an_index_that_has_ignoreCaseIn,""]/i'

export interface Indexes {
  readonly unique: ReadonlyArray<string>
  readonly index: ReadonlyArray<string>
  readonly adding: ReadonlyArray<{ readonly field: string; readonly unique: boolean; readonly state: string }>
}

interface WithFolds {
  readonly partlyFolded?: Indexes["adding"]
}

/** Lists the indexes of a shape whose names pass the test, each with its kind and state. */
export const indexesWhere = (
  { adding, index, unique }: Indexes,
  test: (name: string) => boolean
): Indexes["adding"] => {
  const whole = (names: ReadonlyArray<string>, unique: boolean) =>
    names.map((field) => ({ field, unique, state: "whole" }))
  return [...whole(unique, true), ...whole(index, false), ...adding].filter(({ field }) => test(field))
}

/** Returns the lists of a shape without the indexes whose names pass the test. */
export const indexesExcept = ({ adding, index, unique }: Indexes, test: (name: string) => boolean): Indexes => ({
  unique: unique.filter((name) => !test(name)),
  index: index.filter((name) => !test(name)),
  adding: adding.filter(({ field }) => !test(field))
})

/** Returns the lists of a shape with the indexes of `indexesWhere` added again. */
export const indexesPlus = ({ adding, index, unique }: Indexes, added: Indexes["adding"]): Indexes => {
  const whole = (unique: boolean) =>
    added.filter((one) => one.state === "whole" && one.unique === unique).map(({ field }) => field)
  return {
    unique: [...unique, ...whole(true)],
    index: [...index, ...whole(false)],
    adding: [...adding, ...added.filter(({ state }) => state !== "whole")]
  }
}

/** Returns the shape as releases 0.5 to 0.12 must see it. A shape without such an index is unchanged. */
export const withFoldGuard = <Shape extends Indexes>(shape: Shape): Shape & WithFolds => {
  const partlyFolded = indexesWhere(shape, isPartlyFolded)
  if (partlyFolded.length === 0) return shape
  const others = indexesExcept(shape, isPartlyFolded)
  const index = [guard, ...partlyFolded.map(({ field }) => field), ...others.index]
  return { ...shape, ...others, index, partlyFolded }
}

/** The inverse of `withFoldGuard`. */
export const withoutFoldGuard = <Shape extends Indexes>(guarded: Shape & WithFolds): Shape => {
  const { partlyFolded, ...shape } = guarded
  if (partlyFolded === undefined) return guarded
  const others = indexesExcept(guarded, (name) => name === guard || isPartlyFolded(name))
  // The compiler does not see that a shape without `partlyFolded` is still a shape.
  return { ...shape, ...indexesPlus(others, partlyFolded) } as unknown as Shape
}
