/** Where a schema can make a value that its input lacks. A part that cannot be read counts as a transform. */
import { eachElement } from "@reefkv/format/internal"
import { partOf } from "./libraries.ts"
import { type LazyPart, memoized, type Part, type Schema } from "./Part.ts"
import { isUnchecked, mayHaveDefaults } from "./parts.ts"

/** The step for each value of a record or a map. */
export const eachValue = "*"

export interface ValueSource {
  readonly steps: ReadonlyArray<string>
  /** Returns what the absent field gets, which can be undefined or a promise. A transform has no such function. */
  readonly make: (() => unknown) | undefined
  /** It is in a member of a union, a tuple or a record, so it applies only to some rows. */
  readonly isConditional: boolean
}

/** A recursive schema has no end. What is beyond these bounds counts as a transform. */
const partsMax = 4_000
const depthMax = 24

/** Parents come before their fields. */
export const valueSourcesOf: (schema: Schema) => ReadonlyArray<ValueSource> = memoized((schema) => {
  const sources: Array<ValueSource> = []
  const parents: Array<Part> = []
  let count = 0
  /** A read skips a part without defaults, unless it runs a parent as a whole; see withDefaults.ts. */
  const isSkipped = (part: Part) =>
    !mayHaveDefaults(part) && parents.every(({ element, fields, output }) => element ?? fields ?? output === "input")
  const visit = (lazy: LazyPart | undefined, steps: ReadonlyArray<string>, isConditional: boolean): void => {
    const part = lazy?.()
    if (part === undefined || isSkipped(part)) return
    const isBeyond = ++count > partsMax || parents.length >= depthMax || parents.includes(part)
    if (isBeyond || part.mayAdd === true) sources.push({ steps, make: undefined, isConditional })
    if (isBeyond) return
    parents.push(part)
    for (const { make, name, part: field } of part.fields ?? []) {
      if (make !== undefined && !isSkipped(field())) sources.push({ steps: [...steps, name], make, isConditional })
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
