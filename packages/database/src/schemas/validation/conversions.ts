/**
 * A conversion is a transform that refuses its own output, as one from ISO text to a Date does. It cannot convert a value
 * twice, so a field may have one. This module traces an issue of the schema to the conversions that explain it.
 */
import type { StandardSchemaV1 } from "@standard-schema/spec"
import { knownTreeOf } from "../libraries/treeOf.ts"
import { isFields } from "../structure/Fields.ts"
import { hasTransform, isOpen, variantsOf } from "../structure/inputs.ts"
import { pathOf, type Schema } from "../tree/Schema.ts"
import { basicTypeOf, type SchemaNode } from "../tree/SchemaNode.ts"
import { differencesOf } from "../values/differenceOf.ts"
import { type Child, childNodesIn, childrenOf, hasParts, objectsIn, partAt } from "../values/leaves.ts"
import { nodeAtPath, valueAt } from "../values/paths.ts"

type Path = ReadonlyArray<unknown>

/** Returns whether the input certainly cannot have the basic type of the value. */
const rulesOut = ({ inputs }: SchemaNode, value: unknown): boolean =>
  inputs.every(({ isCoercing, type }) => type !== "unknown" && type !== basicTypeOf(value) && !isCoercing)

/**
 * A number that a transform moves out of its range is no conversion. After a subtraction it would be valid input, and be
 * multiplied again. Nor is an object that stays an object, because a read runs its transform to find its fields.
 */
const isConversion = (input: unknown, output: unknown): boolean => {
  if (basicTypeOf(input) !== basicTypeOf(output)) return true
  if (typeof input === "string") return input !== output
  const isConverted = (path: Path) => path.length > 0 && isConversion(valueAt(input, path), valueAt(output, path))
  return !hasObjects(input) && differencesOf(input, output).some(isConverted)
}

const hasObjects = (value: unknown): boolean => [...objectsIn(value)].some(isFields)

/** Only the library can choose among such members, and it cannot do so for a stored value that it refuses. */
const isAmbiguous = (node: SchemaNode, value: unknown): boolean =>
  isFields(value) && variantsOf(node, value).filter(({ isSide }) => !isSide).length > 1

/**
 * Returns the paths of the conversions that explain why the schema refuses `output`, its result for `input`, with an
 * issue at `refused`. A union reports its issue at its own path, so only the basic types show the conversions inside it.
 */
export const conversionsAt = (schema: Schema, input: unknown, output: unknown, refused: Path): Array<Path> => {
  const visit = (node: SchemaNode, given: unknown, result: unknown, path: Path): Array<Path> => {
    // A read must run an opaque schema on the stored value to find its defaults.
    if (node.inputs.some(({ isOpaque }) => isOpaque) || isAmbiguous(node, given)) return []
    if (hasTransform(node)) {
      const isRefused = refused.length >= path.length && path.every((step, at) => String(step) === String(refused[at]))
      return (isRefused || rulesOut(node, result)) && isConversion(given, result) ? [path] : []
    }
    if (isOpen(node) || !hasParts(given)) return []
    const step = String(refused[path.length])
    const children: ReadonlyArray<Child> =
      path.length >= refused.length || given instanceof Map
        ? childrenOf(node, given)
        : [[step, partAt(given, step), childNodesIn(node, given)(step)]]
    return children.flatMap(([key, part, inner]) =>
      inner === undefined || part === undefined ? [] : visit(inner, part, partAt(result, key), [...path, key])
    )
  }
  const node = knownTreeOf(schema)
  return node === undefined ? [] : visit(node, input, output, [])
}

/** Returns whether a part of the value has a transform of the program. */
export const mayBeConverted = (node: SchemaNode, value: unknown): boolean =>
  node.inputs.some((one) => one.hasTransform === true && one.isTidied !== true) ||
  (!isOpen(node) && childrenOf(node, value).some(([, part, inner]) => inner && mayBeConverted(inner, part)))

/** Returns the remedy for an issue that the program may have caused by passing a converted value as input. */
export const remedyFor = (schema: Schema, value: unknown, issue: StandardSchemaV1.Issue): string | undefined => {
  const visit = (node: SchemaNode | undefined, part: unknown): SchemaNode | undefined => {
    if (node === undefined || part === undefined) return undefined
    if (hasTransform(node) && mayBeConverted(node, undefined) && rulesOut(node, part)) return node
    return childrenOf(node, part).reduce<SchemaNode | undefined>(
      (found, [, child, inner]) => found ?? visit(inner, child),
      undefined
    )
  }
  const converting = visit(nodeAtPath(schema, value, pathOf(issue)), valueAt(value, pathOf(issue)))
  if (converting === undefined) return undefined
  const types = [...new Set(converting.inputs.map(({ type }) => type))]
    .filter((type) => type !== "undefined")
    .join(" or ")
  return `The schema converts this value, so pass its input (${types}), and not what a read returns. To keep the stored field, use update or patch`
}
