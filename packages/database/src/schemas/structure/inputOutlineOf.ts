/**
 * Builds the outline of the input that a schema accepts. For a transform, the outline describes the value before the
 * transform.
 */

import { ofOtherLibrary, partOf } from "../libraries/libraries.ts"
import { type LazyPart, memoized, type Part, type Schema } from "../libraries/Part.ts"
import { isFields } from "./Fields.ts"
import { anything, type Option, type Outline } from "./Outline.ts"

const samples = new Map<unknown, readonly [unknown, unknown]>([
  ["string", ["", "a"]],
  ["number", [0, 1]],
  ["boolean", [false, true]],
  ["bigint", [0n, 1n]]
])

const outlineOf = memoized((part: Part): Outline => {
  let options: ReadonlyArray<Option> | undefined
  return () => {
    if (options !== undefined) return options
    // Start with no options, so that a union that contains itself does not recurse forever.
    options = []
    options = optionsOf(part).map((option) => ({
      ...option,
      part,
      ...(part.isCoercing && { isCoercing: true }),
      ...(part.isIntersection && { isSide: true }),
      ...(part.mayRepair && part.hasTransform && { isPreprocessed: true }),
      ...(part.hasTransform && { hasTransform: true, isTidied: part.isTidied === true })
    }))
    return options
  }
})

const outlineAt = (part: LazyPart | undefined): Outline => (part === undefined ? anything : outlineOf(part()))

const optionsOf = (part: Part): ReadonlyArray<Option> => {
  const { element, input = part.members, items = [], kind, literals, rest } = part
  if (input !== undefined || literals !== undefined) {
    const own = (literals ?? []).map((value): Option => ({ type: "literal", value }))
    return [...(input ?? []).flatMap((one) => outlineAt(one)()), ...own]
  }
  if (kind === "object" || kind === "record") return [objectOf(part)]
  if (kind === "array") return [{ type: kind, first: items.map(outlineAt), rest: outlineAt(element ?? rest) }]
  if (kind === "map" || kind === "set") return [{ type: kind, rest: outlineAt(rest) }]
  if (kind === "null" || kind === "undefined") return [{ type: "literal", value: kind === "null" ? null : undefined }]
  if (kind === "date") return [{ type: "any", isDate: true }]
  const found = samples.get(kind)
  return found === undefined ? anything() : [{ type: "primitive", samples: found }]
}

const objectOf = ({ fields: listed = [], keys, others, rest }: Part): Option => {
  const names = outlineAt(keys)()
  // A record whose keys are an enum knows only these keys.
  if (names.every((name) => name.type === "literal")) {
    return { type: "object", fields: new Map(names.map(({ value }) => [String(value), outlineAt(rest)])) }
  }
  const fields = new Map(listed.map(({ name, part }) => [name, outlineAt(part)]))
  if (rest !== undefined || others === "declared") return { type: "object", fields, rest: outlineAt(rest) }
  return { type: "object", fields, isLoose: others === "passed" }
}

/**
 * Returns the outline of a schema's input, or undefined if the schema comes from a library whose structure ReefKV
 * cannot read.
 */
export const inputOutlineOf = (schema: Schema): Outline | undefined =>
  partOf(schema) === ofOtherLibrary ? undefined : outlineOf(partOf(schema))

/**
 * Derives an outline from an output value, for a schema whose structure cannot be read. The schema is assumed to know
 * the fields of its output.
 */
export const outlineOfOutput = (output: unknown): Outline => outlineOf(partLike(output))

const partLike = (value: unknown): Part => {
  if (isFields(value)) {
    return {
      kind: "object",
      fields: Object.keys(value).map((name) => ({ name, part: () => partLike(value[name]), make: undefined }))
    }
  }
  if (!(Array.isArray(value) || value instanceof Map || value instanceof Set)) return {}
  const elements: ReadonlyArray<unknown> = [...value.values()]
  // Merge all elements into one object, so that a long array does not produce one option per element.
  const merged = elements.length > 0 && elements.every(isFields) && Object.fromEntries(elements.flatMap(Object.entries))
  return { kind: Array.isArray(value) ? "array" : value instanceof Map ? "map" : "set", rest: () => partLike(merged) }
}
