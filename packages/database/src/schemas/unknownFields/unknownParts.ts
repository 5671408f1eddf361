/**
 * Preserves the parts of a stored value that this schema does not know: additional fields, and values such as a new
 * member of an enum. The schema would remove or refuse such parts, so a write takes them out of the input, and puts
 * them back into the output. An unknown value is replaced by a valid sample while the schema runs.
 */

import type { CollectionErrorDetails } from "../../errors/errors.ts"
import { type Fields, isFields } from "../structure/Fields.ts"
import { fieldIn, hasTransform, isForeign, isOpen, isSameVariant, sampleOf, variantsOf } from "../structure/inputs.ts"
import { inDoubt, type Path } from "../validation/validated.ts"
import { baseOf } from "../values/bases.ts"
import { isEqual } from "../values/compare.ts"
import { type Container, childrenOf, isContainer, partAt, partsOf, printOf, withElements } from "../values/leaves.ts"
import { matchOutputs } from "../values/matchElements.ts"
import type { Pair } from "./Pair.ts"

interface Split {
  /** The input for the schema, without the unknown parts. */
  readonly input: unknown
  readonly hasSample: boolean
  /** Puts the unknown parts back into the schema's output for `input`. */
  readonly restore: (output: unknown) => unknown
}

export interface Splitting {
  /** Selects which samples are used. If it is undefined, unknown values stay in the input. */
  readonly attempt: number | undefined
  /** If true, an object also keeps the stored unknown fields that the program has left out. */
  readonly inherits: boolean
  /** The fields that the schema adds to its output. They are not inputs, but do not count as unknown. */
  readonly computed: ReadonlySet<string>
  /** True if a transform receives this part or an enclosing part. */
  readonly hasTransform: boolean
  readonly details: CollectionErrorDetails
}

/**
 * Splits a value into the schema's input and a function that restores the unknown parts. Returns undefined if there is
 * nothing to take out or to restore.
 */
export const split = (pair: Pair, outer: Splitting, path: Path = []): Split | undefined => {
  const { base, given, node } = pair
  if (isOpen(node)) return undefined
  if (isForeign(node, given)) {
    if (outer.attempt === undefined || !isEqual(given, base.stored)) return undefined
    return { input: sampleOf(node, outer.attempt), hasSample: true, restore: () => base.stored }
  }
  const how = hasTransform(node) ? { ...outer, hasTransform: true } : outer
  const parts = new Map<unknown, Split>()
  for (const [key, part] of pair.parts) {
    const found = split(part, how, [...path, key])
    if (found !== undefined) parts.set(key, found)
  }
  // A nested object that a read has returned gets no field that it lacks, because the program has deleted that field.
  const inherits = how.inherits && (path.length === 0 || baseOf(given) === undefined)
  if (isFields(given)) return splitFields(pair, given, parts, { ...how, inherits })
  return isContainer(given) && parts.size > 0 ? splitElements(pair, given, parts, how, path) : undefined
}

type Parts = ReadonlyMap<unknown, Split>

const hasSampleIn = (parts: Parts): boolean => [...parts.values()].some((part) => part.hasSample)

const splitFields = ({ base, isSame, node }: Pair, given: Fields, parts: Parts, how: Splitting): Split | undefined => {
  const variants = variantsOf(node, given)
  const isNamed = (name: string) => Object.hasOwn(given, name)
  const isSpread = (name: string) => printOf(given[name]) === printOf(partAt(base.stored, name))
  const isLoose = variants.some((variant) => variant.isLoose === true)
  // A loose schema keeps unknown fields as the program gives them. Restore the stored value anyway if the given value
  // differs only by a JSON round trip, so that a stored date does not become a string.
  const isPassed = (name: string) =>
    isLoose && given[name] !== undefined && (isEqual(given[name], partAt(base.stored, name)) || !isSpread(name))
  const unknown = childrenOf(base.node, base.stored)
    .flatMap(([key, , inner]) => (inner === undefined ? [String(key)] : []))
    .filter((name) => fieldIn(variants, name) === undefined && !isPassed(name))
  if (unknown.length + parts.size === 0) return undefined
  // Keep unknown fields only if the union member is unchanged, because the fields of one member have no meaning in
  // another.
  const kept = (isSameVariant(node, base.stored, given) ? unknown : []).filter((name) => {
    if (how.computed.has(name) || base.hidden?.includes(name)) return false
    if (!isNamed(name)) return isSame && how.inherits
    return given[name] !== undefined && (isSame || isSpread(name))
  })
  const input = { ...given }
  for (const name of unknown) delete input[name]
  for (const [name, part] of parts) input[String(name)] = part.input
  const restore = (output: unknown): unknown => {
    if (!isFields(output)) return output
    const all = new Map<unknown, unknown>(Object.entries(output))
    for (const [name, part] of parts)
      if (all.has(name) || part.input === undefined) all.set(name, part.restore(all.get(name)))
    for (const name of kept) if (!all.has(name)) all.set(name, partAt(base.stored, name))
    return Object.fromEntries(all)
  }
  return { input, hasSample: hasSampleIn(parts), restore }
}

const mixedUp =
  "cannot be distinguished from the other elements after the schema's transform, so their unknown fields could be mixed up. Give the elements an id that the transform keeps"

const splitElements = (pair: Pair, given: Container, parts: Parts, how: Splitting, path: Path): Split => {
  const splits = Array.from(pair.parts.keys(), (key) => parts.get(key))
  const inputs = partsOf(given).map((one, i) => (splits[i] === undefined ? one : splits[i].input))
  const restored = (output: unknown, i: number) => (splits[i] === undefined ? output : splits[i].restore(output))
  const restore = (output: unknown): unknown => {
    if (!isContainer(output)) return output
    const [outputs, distinct] = [partsOf(output), [...new Set(inputs)]]
    if (given instanceof Set && distinct.length < inputs.length) {
      // A sample happens to equal a real element, so the Set has given the schema one element for both.
      return new Set(inputs.map((input, i) => restored(outputs[distinct.indexOf(input)], i)))
    }
    if (inputs.every((input, i) => isEqual(input, restored(input, i)))) return output
    if (!how.hasTransform) return withElements(output, outputs.map(restored))
    const elements = matchOutputs(outputs, inputs).map((match, i) => {
      if (match?.isCertain !== true) throw inDoubt([...path, i], mixedUp, how.details)
      return restored(outputs[i], match.index)
    })
    return withElements(output, elements)
  }
  return { input: withElements(given, inputs), hasSample: hasSampleIn(parts), restore }
}
