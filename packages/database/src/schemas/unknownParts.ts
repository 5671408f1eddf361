/**
 * The parts of a base that this schema does not know: further fields, and values such as a new member of an enum. A write holds them back
 * from the schema, which would remove or refuse them, and puts them into its output. A sample stands in for an unknown value.
 */

import type { CollectionErrorDetails } from "../common/errors.ts"
import { isEqual } from "./compare.ts"
import { type Container, childrenOf, isContainer, partAt, partsOf, printOf, withElements } from "./leaves.ts"
import { matchOutputs } from "./matchElements.ts"
import { fieldIn, isForeign, isMade, isOpen, sampleOf, variantsOf } from "./Outline.ts"
import type { Pair } from "./Pair.ts"
import { inDoubt, type Path } from "./validated.ts"
import { type Fields, isFields } from "./withDefaults.ts"

interface Split {
  /** For the schema. */
  readonly input: unknown
  readonly hasSample: boolean
  /** Adds the unknown parts to what the schema has made of `input`. */
  readonly restore: (output: unknown) => unknown
}

export interface Splitting {
  /** Chooses the samples. Without it, unknown values stay in the input. */
  readonly attempt: number | undefined
  /** An object also gets the unknown fields that the program has left out. */
  readonly inherits: boolean
  /** The name of the `Source` that is written to. */
  readonly target: string | undefined
  /** The fields that the schema adds to its output. They are no input, but they are not unknown. */
  readonly computed: ReadonlySet<string>
  /** A transform gets the part, or one around it. */
  readonly isMade: boolean
  /** These fields of the row reach the schema whole. */
  readonly passed: ReadonlySet<unknown> | undefined
  readonly details: CollectionErrorDetails
}

/** Undefined if the part has nothing to hold back or to restore. */
export const split = (pair: Pair, outer: Splitting, path: Path = []): Split | undefined => {
  const { base, given, outline } = pair
  if (isOpen(outline)) return undefined
  if (isForeign(outline, given)) {
    if (outer.attempt === undefined || !isEqual(given, base.stored)) return undefined
    return { input: sampleOf(outline, outer.attempt), hasSample: true, restore: () => base.stored }
  }
  const how = isMade(outline) ? { ...outer, isMade: true } : outer
  const parts = new Map<unknown, Split>()
  for (const [key, part] of pair.parts) {
    if (path.length === 0 && how.passed?.has(key) === true) continue
    const found = split(part, how, [...path, key])
    if (found !== undefined) parts.set(key, found)
  }
  if (isFields(given)) return splitFields(pair, given, parts, how)
  return isContainer(given) && parts.size > 0 ? splitElements(pair, given, parts, how, path) : undefined
}

type Parts = ReadonlyMap<unknown, Split>

const hasSampleIn = (parts: Parts): boolean => [...parts.values()].some((part) => part.hasSample)

const splitFields = (
  { base, isSame, outline }: Pair,
  given: Fields,
  parts: Parts,
  how: Splitting
): Split | undefined => {
  const variants = variantsOf(outline, given)
  const isNamed = (name: string) => Object.hasOwn(given, name)
  const isSpread = (name: string) => printOf(given[name]) === printOf(partAt(base.stored, name))
  const isLoose = variants.some((variant) => variant.isLoose === true)
  // A loose schema passes on what the program gives. That must not turn a stored date into its text.
  const isPassed = (name: string) =>
    isLoose && given[name] !== undefined && (isEqual(given[name], partAt(base.stored, name)) || !isSpread(name))
  const unknown = childrenOf(base.outline, base.stored)
    .flatMap(([key, , inner]) => (inner === undefined ? [String(key)] : []))
    .filter((name) => fieldIn(variants, name) === undefined && !isPassed(name))
  if (unknown.length + parts.size === 0) return undefined
  // The further fields of one variant of a union have no meaning in another.
  const isOfVariant = isFields(base.stored) && variantsOf(outline, base.stored).some((one) => variants.includes(one))
  const kept = (isOfVariant && base.source.name === how.target ? unknown : []).filter((name) => {
    if (how.computed.has(name)) return false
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
      // A sample has equalled a real element, so the schema has seen one for both.
      return new Set(inputs.map((input, i) => restored(outputs[distinct.indexOf(input)], i)))
    }
    if (inputs.every((input, i) => isEqual(input, restored(input, i)))) return output
    if (!how.isMade) return withElements(output, outputs.map(restored))
    const elements = matchOutputs(outputs, inputs).map((match, i) => {
      if (match?.isCertain !== true) throw inDoubt([...path, i], mixedUp, how.details)
      return restored(outputs[i], match.index)
    })
    return withElements(output, elements)
  }
  return { input: withElements(given, inputs), hasSample: hasSampleIn(parts), restore }
}
