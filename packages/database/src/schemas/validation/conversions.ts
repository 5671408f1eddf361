/**
 * A conversion is a transform that refuses its own output, as one from ISO text to a Date does. It cannot convert a value
 * twice, so a field may have one. This module traces an issue of the schema to the conversions that explain it.
 */
import type { StandardSchemaV1 } from "@standard-schema/spec"
import { pathOf, type Schema } from "../libraries/Part.ts"
import { isFields } from "../structure/Fields.ts"
import { inputOutlineOf } from "../structure/inputOutlineOf.ts"
import { hasTransform, isOpen, type Option, type Outline, variantsOf } from "../structure/Outline.ts"
import { basicTypeOf } from "../structure/Output.ts"
import { differencesOf } from "../values/differenceOf.ts"
import { type Child, childrenOf, hasParts, objectsIn, outlinesIn, partAt } from "../values/leaves.ts"
import { outlineAt, valueAt } from "../values/paths.ts"

type Path = ReadonlyArray<unknown>

const typeOfOption = (option: Option): unknown => {
  if (option.type === "literal") return basicTypeOf(option.value)
  if (option.type === "primitive") return typeof option.samples[0]
  return option.type === "any" ? (option.isDate ? "date" : undefined) : option.type
}

/** Returns whether the input certainly cannot have the basic type of the value. */
const rulesOut = (outline: Outline, value: unknown): boolean =>
  outline().every((one) => {
    const type = typeOfOption(one)
    return type !== undefined && type !== basicTypeOf(value) && !one.isCoercing && !one.part?.mayRepair
  })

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
const isAmbiguous = (outline: Outline, value: unknown): boolean =>
  isFields(value) && variantsOf(outline, value).filter(({ isSide }) => !isSide).length > 1

/**
 * Returns the paths of the conversions that explain why the schema refuses `output`, its result for `input`, with an
 * issue at `refused`. A union reports its issue at its own path, so only the basic types show the conversions inside it.
 */
export const conversionsAt = (schema: Schema, input: unknown, output: unknown, refused: Path): Array<Path> => {
  const visit = (outline: Outline, given: unknown, result: unknown, path: Path): Array<Path> => {
    // A read must run an opaque schema on the stored value to find its defaults.
    if (outline().some(({ part }) => part?.isOpaque) || isAmbiguous(outline, given)) return []
    if (hasTransform(outline)) {
      const isRefused = refused.length >= path.length && path.every((step, at) => String(step) === String(refused[at]))
      return (isRefused || rulesOut(outline, result)) && isConversion(given, result) ? [path] : []
    }
    if (isOpen(outline) || !hasParts(given)) return []
    const step = String(refused[path.length])
    const children: ReadonlyArray<Child> =
      path.length >= refused.length || given instanceof Map
        ? childrenOf(outline, given)
        : [[step, partAt(given, step), outlinesIn(outline, given)(step)]]
    return children.flatMap(([key, part, inner]) =>
      inner === undefined || part === undefined ? [] : visit(inner, part, partAt(result, key), [...path, key])
    )
  }
  const outline = inputOutlineOf(schema)
  return outline === undefined ? [] : visit(outline, input, output, [])
}

/** Returns whether a part of the value has a transform of the program. */
export const mayBeConverted = (outline: Outline, value: unknown): boolean =>
  outline().some((one) => one.hasTransform === true && one.isTidied !== true) ||
  (!isOpen(outline) && childrenOf(outline, value).some(([, part, inner]) => inner && mayBeConverted(inner, part)))

/** Returns the remedy for an issue that the program may have caused by passing a converted value as input. */
export const remedyFor = (schema: Schema, value: unknown, issue: StandardSchemaV1.Issue): string | undefined => {
  const visit = (outline: Outline | undefined, part: unknown): Outline | undefined => {
    if (outline === undefined || part === undefined) return undefined
    if (hasTransform(outline) && mayBeConverted(outline, undefined) && rulesOut(outline, part)) return outline
    return childrenOf(outline, part).reduce<Outline | undefined>(
      (found, [, child, inner]) => found ?? visit(inner, child),
      undefined
    )
  }
  const converting = visit(outlineAt(schema, value, pathOf(issue)), valueAt(value, pathOf(issue)))
  if (converting === undefined) return undefined
  const types = [...new Set(converting().map(typeOfOption))].filter((type) => type !== "undefined").join(" or ")
  return `The schema converts this value, so pass its input (${types}), and not what a read returns. To keep the stored field, use update or patch`
}
