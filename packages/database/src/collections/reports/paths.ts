/** The paths that name one value of a row, such as `price.cents`. */
import { hasElements, shown, stepsOf, Unindexable, valuesAt } from "@reefkv/format/internal"

export interface ValuePath {
  readonly name: string
  /** The top-level field in which the path begins. */
  readonly parent: string
  readonly steps: ReadonlyArray<string>
}

/** Undefined for a plain name, and for a path with `[]`. */
export const valuePathOf = (name: string): ValuePath | undefined => {
  const steps = name.includes(".") && !hasElements(name) ? stepsOf(name) : undefined
  return steps && { name, parent: steps[0] as string, steps }
}

/** Follows the path as an index does, from the value of its top-level field. */
export const nestedValueOf = (
  { name, parent, steps }: ValuePath,
  parentValue: unknown,
  errorOf: (problem: string) => Error
): unknown => {
  try {
    return valuesAt({ [parent]: parentValue }, name, steps)[0]
  } catch (error) {
    if (!(error instanceof Unindexable)) throw error
    throw errorOf(`the path meets an array, a Set or a Map in ${shown(parent)}, so it names no single value`)
  }
}
