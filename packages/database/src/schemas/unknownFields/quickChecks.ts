/**
 * Fast checks that every read and every put makes: whether a value has parts that the schema does not know, and
 * whether a transform can move them. Each check is prepared once per node.
 */

import { knownTreeOf } from "../libraries/treeOf.ts"
import { type Fields, isFields } from "../structure/Fields.ts"
import { isForeign, isOpen, isPrimitive, isSimple, nodesIn, variantsOf } from "../structure/inputs.ts"
import { isUnchecked } from "../structure/parts.ts"
import { anything } from "../tree/nodeOf.ts"
import { memoized, type Schema } from "../tree/Schema.ts"
import type { SchemaNode } from "../tree/SchemaNode.ts"
import { childrenOf, type Leaf, leafOf } from "../values/leaves.ts"

/**
 * The most nodes that are visited. Beyond that, the result is true, the safest assumption. A limit is needed
 * because a lazy schema that creates a new schema at each level is infinite.
 */
const nodesMax = 2_000

/** Returns whether a transform gets a whole object or array, so that it can also compute fields and move elements. */
export const transformsContainers = memoized((node: SchemaNode): boolean => {
  const all = new Set([node])
  for (const one of all) {
    for (const option of one.inputs) {
      if (option.hasTransform === true && !isSimple(option)) return true
      for (const inner of nodesIn(option)) all.add(inner)
    }
    if (all.size > nodesMax) return true
  }
  return false
})

/**
 * Returns the check whether a value may have parts that the schema does not know. That is always assumed for a schema of
 * an unsupported library, whose known fields show only when it runs.
 */
export const mayHaveUnknownsCheckOf = memoized((schema: Schema): Check => {
  const node = isUnchecked(schema) ? anything : knownTreeOf(schema)
  return node === undefined ? () => true : unknownsCheckOf(node)
})

export const mayHaveUnknowns = (schema: Schema, value: unknown): boolean => mayHaveUnknownsCheckOf(schema)(value)

/** The fields and values that the schema does not know. */
export const unknownsIn = (node: SchemaNode | undefined, value: unknown, name = ""): Array<Leaf> => {
  if (node === undefined || isForeign(node, value)) return [leafOf(name, value)]
  const children = isOpen(node) ? [] : childrenOf(node, value)
  return children.flatMap(([key, part, inner]) => unknownsIn(inner, part, isFields(value) ? String(key) : name))
}

type Check = (value: unknown) => boolean

/**
 * Returns a function that tests whether a stored value has parts that the schema does not know. For typical values the
 * function allocates nothing.
 */
const unknownsCheckOf = memoized((node: SchemaNode): Check => (isOpen(node) ? () => false : checkOf(node)))

const typesOf = (node: SchemaNode) => node.inputs.flatMap((one) => (isPrimitive(one) ? [one.type as string] : []))

/** Prepares the check of a field. The flags let the caller accept most strings and numbers without a function call. */
const partCheckOf = memoized((node: SchemaNode) => {
  const types = typesOf(node)
  return {
    takesText: types.includes("string"),
    takesNumbers: types.includes("number"),
    check: unknownsCheckOf(node)
  }
})

interface FieldCheck {
  readonly name: string
  readonly part: ReturnType<typeof partCheckOf>
}

const comparedLiteralsMax = 8

const checkOf = (node: SchemaNode): Check => {
  const options = node.inputs
  const types = typesOf(node)
  const literals = new Set(options.flatMap((one) => (one.isLiteral ? [one.literal] : [])))
  // Search an array if there are few literals. A Set would first hash each decoded string, which takes longer than a
  // few comparisons.
  const fewLiterals = literals.size <= comparedLiteralsMax ? [...literals] : undefined
  const isLiteral = (value: unknown): boolean => fewLiterals?.includes(value) ?? literals.has(value)
  const objects = options.filter((one) => one.type === "object")
  const [array, otherArray] = options.filter((one) => one.type === "array")
  const elements = otherArray === undefined && array?.items.length === 0 ? array.rest : undefined
  /**
   * Caches the field checks of the previous value, in the order of its fields. They are prepared on first use, because
   * a node can contain itself.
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
    const variants = !isFields(value) ? undefined : objects.length > 1 ? variantsOf(node, value) : objects
    const object = variants?.length === 1 ? variants[0] : undefined
    if (object === undefined) return unknownsIn(node, value).length > 0
    let at = 0
    for (const name in value as Fields) {
      let field = lastFields[at]
      if (field === undefined || field.name !== name) {
        const inner = object.fields.get(name)?.node ?? object.rest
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
