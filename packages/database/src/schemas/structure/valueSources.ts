/**
 * Finds the places where a schema can supply a value that its input lacks: its defaults and transforms. A node whose
 * structure cannot be read counts as a transform.
 */

import { eachElement } from "../../format/indexPaths.ts"
import { treeOf } from "../libraries/treeOf.ts"
import { memoized, type Schema } from "../tree/Schema.ts"
import type { Form, SchemaNode } from "../tree/SchemaNode.ts"
import { isList, listsFields } from "../tree/SchemaNode.ts"
import { isExactWrapper, isUnchecked, mayHaveDefaults } from "./parts.ts"

/** The path step that stands for every value of a record or a map. */
export const eachValue = "*"

export interface ValueSource {
  readonly steps: ReadonlyArray<string>
  /**
   * Returns the default of the absent field, which can be undefined or a promise. `make` is undefined if the source is
   * a transform.
   */
  readonly make: (() => unknown) | undefined
  /** False if the library states that the source is only a transform. A node that is opaque counts as a default. */
  readonly isDefault: boolean
  /** True if the source is inside a member of a union, a tuple or a record, so that it applies only to some rows. */
  readonly isConditional: boolean
}

/**
 * Bounds on the traversal, because a recursive schema is infinite. Anything beyond these bounds counts as a transform.
 */
const nodesMax = 4_000
const depthMax = 24

/** Returns the schema's defaults and transforms. The source of a parent comes before the sources of its fields. */
export const valueSourcesOf: (schema: Schema) => ReadonlyArray<ValueSource> = memoized((schema) => {
  const sources: Array<ValueSource> = []
  const parents: Array<Form> = []
  let count = 0
  /**
   * Returns whether a read never runs this node. A read skips a node without defaults, unless it runs a parent as a
   * whole; see withDefaults.ts.
   */
  const isSkipped = (node: SchemaNode) =>
    !mayHaveDefaults(node) && parents.every((one) => isList(one) || listsFields(one) || isExactWrapper(one))
  const visit = (node: SchemaNode | undefined, steps: ReadonlyArray<string>, isConditional: boolean): void => {
    if (node === undefined || isSkipped(node)) return
    const { form } = node
    const isBeyond = ++count > nodesMax || parents.length >= depthMax || parents.includes(form)
    if (isBeyond || form.mayAdd === true)
      sources.push({ steps, make: undefined, isDefault: form.isOpaque === true, isConditional })
    if (isBeyond) return
    parents.push(form)
    for (const { make, name, node: field } of form.fields.values()) {
      if (make !== undefined && !isSkipped(field))
        sources.push({ steps: [...steps, name], make, isDefault: mayHaveDefaults(field), isConditional })
      visit(field, [...steps, name], isConditional)
    }
    for (const inner of form.inner ?? []) visit(inner, steps, isConditional)
    for (const member of form.members ?? []) visit(member, steps, true)
    if (isList(form)) visit(form.rest, [...steps, eachElement], isConditional)
    for (const item of form.items) visit(item, [...steps, eachElement], true)
    if (!isList(form)) visit(form.rest, [...steps, form.type === "array" ? eachElement : eachValue], true)
    parents.pop()
  }
  if (!isUnchecked(schema)) visit(treeOf(schema), [], false)
  return sources
})

/** Whether the source is at the path, or at one of its parents. */
export const isOnPath = ({ steps }: ValueSource, path: ReadonlyArray<string>): boolean =>
  steps.length <= path.length && steps.every((step, i) => step === eachValue || step === path[i])
