/**
 * Distinguishes the fields of a stored value that its schema does not know from the fields that the schema declares or
 * computes.
 */

import type { Base } from "./bases.ts"
import { inputOutlineOf, outlineOfOutput } from "./inputOutlineOf.ts"
import { childrenOf, isContainer, type Leaf, leafOf, nameOfLeaf, withElements } from "./leaves.ts"
import { isOpen, type Outline } from "./Outline.ts"
import { memoized } from "./Part.ts"
import { transformsOf } from "./quickChecks.ts"
import { outputOf } from "./runs.ts"
import type { Steps } from "./steps.ts"
import { isFields } from "./withDefaults.ts"

/**
 * Returns the fields of a value that the outline lacks, at any depth. If `names` is given, only fields with one of
 * these names are returned.
 */
export const unknownFieldsIn = (outline: Outline, value: unknown, names?: ReadonlySet<string>): Array<Leaf> =>
  (isOpen(outline) ? [] : childrenOf(outline, value)).flatMap(([key, part, inner]) => {
    if (inner !== undefined) return unknownFieldsIn(inner, part, names)
    return part === undefined || names?.has(String(key)) === false ? [] : [leafOf(String(key), part)]
  })

const withoutUnknownFields = (outline: Outline, value: unknown): unknown => {
  if (isOpen(outline)) return value
  const known = childrenOf(outline, value).flatMap(([key, part, inner]) =>
    inner === undefined ? [] : [[String(key), withoutUnknownFields(inner, part)] as const]
  )
  if (isFields(value)) return Object.fromEntries(known)
  const elements = known.map(([, part]) => part)
  return isContainer(value) ? withElements(value, elements) : value
}

const undeclaredIn = memoized(({ outline, stored }: Base) => new Set(unknownFieldsIn(outline, stored)))

const verified = new WeakMap<Base, ReadonlySet<Leaf>>()

/**
 * Returns whether the base has this leaf as a field that its schema neither declares nor computes. The schema is run
 * only if it can compute fields, or if it is from an unsupported library.
 */
export function* hasUnknownField(base: Base, leaf: Leaf): Steps<boolean> {
  const { outline, source, stored } = base
  const declared = inputOutlineOf(source.schema)
  if (declared !== undefined) {
    if (!undeclaredIn(base).has(leaf)) return false
    // Trust the outline if the schema computes no fields, or if the base is a nested object, which cannot be run
    // through the row's schema.
    if (outline !== declared || transformsOf(declared) !== "containers") return true
  }
  let unknown = verified.get(base)
  if (unknown === undefined) {
    const output = yield* outputOf(source.schema, declared ? withoutUnknownFields(declared, stored) : stored)
    const computed = new Set(declared ? unknownFieldsIn(declared, output).map(nameOfLeaf) : [])
    const candidates = declared ? [...undeclaredIn(base)] : unknownFieldsIn(outlineOfOutput(output), stored)
    unknown = new Set(candidates.filter((one) => !computed.has(nameOfLeaf(one))))
    verified.set(base, unknown)
  }
  return unknown.has(leaf)
}
