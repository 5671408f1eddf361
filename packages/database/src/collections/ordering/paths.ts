/** The paths that name one value of a row, such as `price.cents`. */
import { hasElements, stepsOf, Unindexable, valuesAt } from "../../format/indexPaths.ts"
import { shown } from "../../format/shown.ts"
import { treeOf } from "../../schemas/libraries/treeOf.ts"
import type { Schema } from "../../schemas/tree/Schema.ts"
import type { SchemaNode } from "../../schemas/tree/SchemaNode.ts"
import { orElse } from "../../schemas/values/compare.ts"

export interface ValuePath {
  readonly name: string
  /** The top-level field in which the path begins. */
  readonly parent: string
  readonly steps: ReadonlyArray<string>
}

/**
 * Returns whether the schema declares a top-level field whose literal name is the path, such as "x.y". A transform may
 * turn such an input field into a nested value, so a field of its input counts only if the input also has the field
 * `x`.
 */
const declares = ({ outputs }: SchemaNode, path: ValuePath, isInput = false): boolean =>
  outputs.some((one) =>
    one.type === "object"
      ? one.fields.has(path.name) && (!isInput || one.fields.has(path.parent))
      : one.type === "unknown" && one.after !== undefined && declares(one.after, path, true)
  )

/**
 * Parses a name as a path. Returns undefined for a plain name, for a path with `[]`, and for the literal name of a
 * top-level field that the schema declares.
 */
export const valuePathOf = (schema: Schema, name: string): ValuePath | undefined => {
  const steps = name.includes(".") && !hasElements(name) ? stepsOf(name) : undefined
  if (steps === undefined) return undefined
  const path = { name, parent: steps[0] as string, steps }
  return orElse(() => declares(treeOf(schema), path), false) ? undefined : path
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
