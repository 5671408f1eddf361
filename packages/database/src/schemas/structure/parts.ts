/** Searches all parts of a schema for features such as defaults and transforms. */
import { partOf } from "../libraries/libraries.ts"
import { type Field, type LazyPart, memoized, type Part, type Schema } from "../libraries/Part.ts"

export const isUnchecked = (schema: Schema): boolean => schema["~standard"].vendor === "reefkv"

/**
 * The most parts that a search visits. Beyond that, the feature is assumed to be present. A limit is needed because a
 * lazy schema that creates a new schema at each level is infinite.
 */
const partsMax = 2_000

type PartsBelow = (part: Part) => ReadonlyArray<LazyPart | undefined>

const allBelow: PartsBelow = ({ element, fields = [], inner = [], items = [], keys, members = [], rest }) => [
  ...fields.map(({ part }) => part),
  ...inner,
  ...items,
  ...members,
  element,
  keys,
  rest
]

const mayHave = (root: Part, isWanted: (part: Part) => boolean, below: PartsBelow = allBelow): boolean => {
  const all = new Set([root])
  for (const one of all) {
    if (isWanted(one) || all.size > partsMax) return true
    for (const next of below(one)) {
      if (next !== undefined) all.add(next())
    }
  }
  return false
}

export const mayHaveDefaults: (part: Part) => boolean = memoized((part) =>
  mayHave(part, ({ isDefault }) => isDefault !== false)
)

/** False if the schema is known to have no transform and no fallback. */
export const mayTransform: (schema: Schema) => boolean = memoized(
  (schema) => !isUnchecked(schema) && mayHave(partOf(schema), (one) => Boolean(one.hasTransform || one.mayAdd))
)

const scalarKinds = new Set<unknown>(["string", "number", "boolean", "bigint", "date", "null", "undefined"])
const isScalar = ({ input, kind, literals }: Part): boolean =>
  !input && (literals !== undefined || scalarKinds.has(kind))

/** A value can fit several members of such a union, and the first of them strips the fields of the others. */
const isUntaggedUnion = ({ members = [] }: Part): boolean => {
  const others = members.map((member) => member()).filter((one) => !isScalar(one))
  const isTag = ({ name }: Field) => {
    const tags = others.map(({ fields }) => fields?.find((field) => field.name === name)?.part())
    const values = tags.flatMap((tag) => tag?.literals ?? [])
    return tags.every((tag) => tag?.literals && !tag.input) && new Set(values).size === values.length
  }
  return others.length > 1 && !others[0]?.fields?.some(isTag)
}

/** False if the schema is known to keep each declared field of a value that it accepts. */
export const mayChangeFields: (schema: Schema) => boolean = memoized(
  (schema) =>
    mayTransform(schema) ||
    (!isUnchecked(schema) && mayHave(partOf(schema), (one) => one.isCoercing === true || isUntaggedUnion(one)))
)

/**
 * Returns whether a callback of the program may get the whole input, either in the schema itself, or in a part that the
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
    partOf(schema),
    ({ mayAdd, readsInput }) => mayAdd === true || readsInput === true,
    ({ input, members }) => input ?? members ?? []
  )

/** Unwraps parts such as `optional`, and returns the inner part that determines the output. */
export const outputPartOf = (part: Part | undefined): Part =>
  part?.output === "input" ? outputPartOf(part.input?.[0]?.()) : (part ?? {})

export const outputOfField = ({ fields, output }: Part, field: string | undefined): Part | undefined => {
  const found = output === "object" ? fields?.find(({ name }) => name === field) : undefined
  return found && outputPartOf(found.part())
}
