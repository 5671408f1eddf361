/** Searches all nodes of a schema for features such as defaults and transforms. */
import { treeOf } from "../libraries/treeOf.ts"
import { memoized, type Schema } from "../tree/Schema.ts"
import type { Form, SchemaNode } from "../tree/SchemaNode.ts"

export const isUnchecked = (schema: Schema): boolean => schema["~standard"].vendor === "reefkv"

/**
 * The most nodes that a search visits. Beyond that, the feature is assumed to be present. A limit is needed because a
 * lazy schema that creates a new schema at each level is infinite.
 */
const nodesMax = 2_000

type NodesBelow = (form: Form) => ReadonlyArray<SchemaNode | undefined>

const allBelow: NodesBelow = ({ fields, inner = [], items, keys, members = [], rest }) => [
  ...Array.from(fields.values(), ({ node }) => node),
  ...inner,
  ...items,
  ...members,
  keys,
  rest
]

const mayHave = (root: SchemaNode, isWanted: (form: Form) => boolean, below: NodesBelow = allBelow): boolean => {
  const all = new Set([root])
  for (const { form } of all) {
    if (isWanted(form) || all.size > nodesMax) return true
    for (const next of below(form)) {
      if (next !== undefined) all.add(next)
    }
  }
  return false
}

export const mayHaveDefaults: (node: SchemaNode) => boolean = memoized((node) =>
  mayHave(node, ({ isDefault }) => isDefault !== false)
)

/** False if the schema is known to have no transform and no fallback. */
export const mayTransform: (schema: Schema) => boolean = memoized(
  (schema) => !isUnchecked(schema) && mayHave(treeOf(schema), (one) => Boolean(one.hasTransform || one.mayAdd))
)

const scalarTypes = new Set<Form["type"]>([
  "enum",
  "string",
  "number",
  "boolean",
  "bigint",
  "date",
  "null",
  "undefined"
])
const isScalar = ({ from, type }: Form): boolean => from === undefined && scalarTypes.has(type)

/** A value can fit several members of such a union, and the first of them strips the fields of the others. */
const isUntaggedUnion = ({ members = [] }: Form): boolean => {
  const others = members.map(({ form }) => form).filter((one) => !isScalar(one))
  const isTag = (name: string) => {
    const tags = others.map(({ fields }) => fields.get(name)?.node.form)
    const values = tags.flatMap((tag) => tag?.literals ?? [])
    return tags.every((tag) => tag?.literals && !tag.from) && new Set(values).size === values.length
  }
  return others.length > 1 && !others[0]?.fields.keys().some(isTag)
}

/** False if the schema is known to keep each declared field of a value that it accepts. */
export const mayChangeFields: (schema: Schema) => boolean = memoized(
  (schema) =>
    mayTransform(schema) ||
    (!isUnchecked(schema) && mayHave(treeOf(schema), (one) => one.isCoercing === true || isUntaggedUnion(one)))
)

/**
 * Returns whether a callback of the program may get the whole input, either in the schema itself, or in a node that the
 * schema wraps or has as a union member. That is possible in:
 *
 * - a schema that transforms or pipes the whole value, or has a `catch` or a `fallback` for it, and valibot's `lazy`;
 * - an arktype schema that has a `filter`, a `narrow` or a morph at any depth, or is recursive;
 * - a union in which another member's check sees the object, such as zod's `refine` with `when` or valibot's
 *   `rawCheck`;
 * - a `Schema.Class`, and an Effect schema with a check of the encoded value;
 * - a schema of Effect 3, or of a library other than zod, valibot, arktype and Effect.
 */
export const mayReadWholeInput = (schema: Schema): boolean =>
  mayHave(
    treeOf(schema),
    ({ mayAdd, readsInput }) => mayAdd === true || readsInput === true,
    ({ from, members }) => from ?? members ?? []
  )

export const isExactWrapper = ({ isExact, type }: Form): boolean => isExact === true && type === "wrapper"

/** Unwraps forms such as `optional`. Returns the form of the output, or undefined if that is not certain. */
export const exactFormOf = (node: SchemaNode | undefined): Form | undefined => {
  if (node?.form.isExact !== true) return undefined
  return isExactWrapper(node.form) ? exactFormOf(node.form.from?.[0]) : node.form
}
