/**
 * Fast checks that every read and every put makes: whether a value has parts that the schema does not know, and
 * whether a transform can move them. Each check is prepared once per outline.
 */

import { memoized, type Schema } from "../libraries/Part.ts"
import { type Fields, isFields } from "../structure/Fields.ts"
import { inputOutlineOf } from "../structure/inputOutlineOf.ts"
import { anything, isForeign, isOpen, type Option, type Outline, variantsOf } from "../structure/Outline.ts"
import { isUnchecked } from "../structure/parts.ts"
import { childrenOf, type Leaf, leafOf } from "../values/leaves.ts"

const innerOutlinesOf = (option: Option): Array<Outline> => [
  ...(option.type === "object" ? option.fields.values() : option.type === "array" ? option.first : []),
  ...("rest" in option && option.rest !== undefined ? [option.rest] : [])
]

/**
 * The most outlines that are visited. Beyond that, the result is true, the safest assumption. A limit is needed
 * because a lazy schema that creates a new schema at each level is infinite.
 */
const outlinesMax = 2_000

/** Returns whether a transform gets a whole object or array, so that it can also compute fields and move elements. */
export const transformsContainers = memoized((outline: Outline): boolean => {
  const all = new Set([outline])
  for (const one of all) {
    for (const option of one()) {
      if (option.hasTransform === true && option.type !== "primitive" && option.type !== "literal") return true
      for (const inner of innerOutlinesOf(option)) all.add(inner)
    }
    if (all.size > outlinesMax) return true
  }
  return false
})

/**
 * Returns the check whether a value may have parts that the schema does not know. That is always assumed for a schema of
 * an unsupported library, whose known fields show only when it runs.
 */
export const mayHaveUnknownsCheckOf = memoized((schema: Schema): Check => {
  const outline = isUnchecked(schema) ? anything : inputOutlineOf(schema)
  return outline === undefined ? () => true : unknownsCheckOf(outline)
})

export const mayHaveUnknowns = (schema: Schema, value: unknown): boolean => mayHaveUnknownsCheckOf(schema)(value)

/** The fields and values that the schema does not know. */
export const unknownsIn = (outline: Outline | undefined, value: unknown, name = ""): Array<Leaf> => {
  if (outline === undefined || isForeign(outline, value)) return [leafOf(name, value)]
  const children = isOpen(outline) ? [] : childrenOf(outline, value)
  return children.flatMap(([key, part, inner]) => unknownsIn(inner, part, isFields(value) ? String(key) : name))
}

type Check = (value: unknown) => boolean

/**
 * Returns a function that tests whether a stored value has parts that the schema does not know. For typical values the
 * function allocates nothing.
 */
const unknownsCheckOf = memoized((outline: Outline): Check => (isOpen(outline) ? () => false : checkOf(outline)))

const typesOf = (outline: Outline) =>
  outline().flatMap((one) => (one.type === "primitive" ? [typeof one.samples[0]] : []))

/** Prepares the check of a field. The flags let the caller accept most strings and numbers without a function call. */
const partCheckOf = memoized((outline: Outline) => {
  const types = typesOf(outline)
  return {
    takesText: types.includes("string"),
    takesNumbers: types.includes("number"),
    check: unknownsCheckOf(outline)
  }
})

interface FieldCheck {
  readonly name: string
  readonly part: ReturnType<typeof partCheckOf>
}

const comparedLiteralsMax = 8

const checkOf = (outline: Outline): Check => {
  const options = outline()
  const types = typesOf(outline)
  const literals = new Set(options.flatMap((one) => (one.type === "literal" ? [one.value] : [])))
  // Search an array if there are few literals. A Set would first hash each decoded string, which takes longer than a
  // few comparisons.
  const fewLiterals = literals.size <= comparedLiteralsMax ? [...literals] : undefined
  const isLiteral = (value: unknown): boolean => fewLiterals?.includes(value) ?? literals.has(value)
  const objects = options.filter((one) => one.type === "object")
  const [array, otherArray] = options.filter((one) => one.type === "array")
  const elements = otherArray === undefined && array?.first.length === 0 ? array.rest : undefined
  /**
   * Caches the field checks of the previous value, in the order of its fields. They are prepared on first use, because
   * an outline can contain itself.
   */
  const lastFields: Array<FieldCheck | undefined> = []
  let elementCheck: Check | undefined
  return (value) => {
    if ((typeof value !== "object" || value === null) && (isLiteral(value) || types.includes(typeof value)))
      return false
    if (elements !== undefined && Array.isArray(value)) {
      elementCheck ??= unknownsCheckOf(elements)
      return value.some(elementCheck)
    }
    if (value instanceof Date) return false
    const variants = !isFields(value) ? undefined : objects.length > 1 ? variantsOf(outline, value) : objects
    const object = variants?.length === 1 ? variants[0] : undefined
    if (object === undefined) return unknownsIn(outline, value).length > 0
    let at = 0
    for (const name in value as Fields) {
      let field = lastFields[at]
      if (field === undefined || field.name !== name) {
        const inner = object.fields.get(name) ?? object.rest
        if (inner === undefined) return true
        field = { name, part: partCheckOf(inner) }
        if (objects.length === 1 && at < object.fields.size) lastFields[at] = field
      }
      at++
      const { check, takesNumbers, takesText } = field.part
      const part = (value as Fields)[name]
      const isTaken = typeof part === "string" ? takesText : typeof part === "number" && takesNumbers
      if (!isTaken && check(part)) return true
    }
    return false
  }
}
