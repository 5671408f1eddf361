/**
 * Finds the places where a schema can supply a value that its input lacks: its defaults and transforms. A part whose
 * structure cannot be read counts as a transform.
 */
import { eachElement } from "../../format/indexPaths.ts"
import { partOf } from "../libraries/libraries.ts"
import { type LazyPart, memoized, type Part, type Schema } from "../libraries/Part.ts"
import { isUnchecked, mayHaveDefaults } from "./parts.ts"

/** The path step that stands for every value of a record or a map. */
export const eachValue = "*"

export interface ValueSource {
  readonly steps: ReadonlyArray<string>
  /**
   * Returns the default of the absent field, which can be undefined or a promise. `make` is undefined if the source is
   * a transform.
   */
  readonly make: (() => unknown) | undefined
  /** False if the library states that the source is only a transform. A part that is opaque counts as a default. */
  readonly isDefault: boolean
  /** True if the source is inside a member of a union, a tuple or a record, so that it applies only to some rows. */
  readonly isConditional: boolean
}

/**
 * Bounds on the traversal, because a recursive schema is infinite. Anything beyond these bounds counts as a transform.
 */
const partsMax = 4_000
const depthMax = 24

/** Returns the schema's defaults and transforms. The source of a parent comes before the sources of its fields. */
export const valueSourcesOf: (schema: Schema) => ReadonlyArray<ValueSource> = memoized((schema) => {
  const sources: Array<ValueSource> = []
  const parents: Array<Part> = []
  let count = 0
  /**
   * Returns whether a read never runs this part. A read skips a part without defaults, unless it runs a parent as a
   * whole; see withDefaults.ts.
   */
  const isSkipped = (part: Part) =>
    !mayHaveDefaults(part) && parents.every(({ element, fields, output }) => element ?? fields ?? output === "input")
  const visit = (lazy: LazyPart | undefined, steps: ReadonlyArray<string>, isConditional: boolean): void => {
    const part = lazy?.()
    if (part === undefined || isSkipped(part)) return
    const isBeyond = ++count > partsMax || parents.length >= depthMax || parents.includes(part)
    if (isBeyond || part.mayAdd === true)
      sources.push({ steps, make: undefined, isDefault: part.isOpaque === true, isConditional })
    if (isBeyond) return
    parents.push(part)
    for (const { make, name, part: field } of part.fields ?? []) {
      if (make !== undefined && !isSkipped(field()))
        sources.push({ steps: [...steps, name], make, isDefault: mayHaveDefaults(field()), isConditional })
      visit(field, [...steps, name], isConditional)
    }
    for (const inner of part.inner ?? []) visit(inner, steps, isConditional)
    for (const member of part.members ?? []) visit(member, steps, true)
    visit(part.element, [...steps, eachElement], isConditional)
    for (const item of part.items ?? []) visit(item, [...steps, eachElement], true)
    visit(part.rest, [...steps, part.kind === "array" ? eachElement : eachValue], true)
    parents.pop()
  }
  if (!isUnchecked(schema)) visit(() => partOf(schema), [], false)
  return sources
})

/** Whether the source is at the path, or at one of its parents. */
export const isOnPath = ({ steps }: ValueSource, path: ReadonlyArray<string>): boolean =>
  steps.length <= path.length && steps.every((step, i) => step === eachValue || step === path[i])
