/** Recognises the objects that a read has returned, wherever the program writes them. */

import { contentOf, ownCopyOf } from "./compare.ts"
import { inputOutlineOf } from "./inputOutlineOf.ts"
import { elementOf, hasParts, isContainer, knownVariantsOf, objectsIn, partsOf, withElements } from "./leaves.ts"
import { anything, fieldIn, isMade, type Outline } from "./Outline.ts"
import { isUnchecked, type Schema } from "./parts.ts"
import { transformsOf, unknownsCheckOf } from "./quickChecks.ts"
import { awaited, type Steps } from "./steps.ts"
import { type Fields, isFields } from "./withDefaults.ts"

/** A row or a message that the program has read. */
export interface Origin {
  readonly schema: Schema
  /** Makes the value again, because the program can have changed its own. Returns a promise if the schema is asynchronous. */
  value(): unknown
}

const madeOptions = [{ type: "any", isMade: true }] as const
/** A schema of another library may change any part. */
const opaque: Outline = () => madeOptions

export const outlineOf = (schema: Schema): Outline =>
  isUnchecked(schema) ? anything : (inputOutlineOf(schema) ?? opaque)

const risks = new WeakMap<Schema, (value: unknown) => boolean>()

/** False if the schema would leave this stored value as it is. Such a value needs no origin. */
export const isAtRisk = (schema: Schema, value: unknown): boolean => {
  let check = risks.get(schema)
  if (check === undefined) {
    const outline = outlineOf(schema)
    check = transformsOf(outline) === "none" ? unknownsCheckOf(outline) : () => true
    risks.set(schema, check)
  }
  return check(value)
}

class Existing {
  constructor(object: object) {
    // biome-ignore lint/correctness/noConstructorReturn: the private fields of a subclass are added to this object.
    return object
  }
}

/** Private fields are as invisible as the entries of a WeakMap, which would slow the garbage collection of long lists. */
class Stamp extends Existing {
  readonly #origin: Origin
  /** The place of the object in a walk through its row, depth first. The row itself has 0. */
  readonly #number: number

  constructor(object: object, origin: Origin, number: number) {
    super(object)
    this.#origin = origin
    this.#number = number
  }

  static of(value: unknown): { readonly origin: Origin; readonly number: number } | undefined {
    return typeof value === "object" && value !== null && #origin in value
      ? { origin: value.#origin, number: value.#number }
      : undefined
  }
}

export const stampOf = Stamp.of

let hasStamped = false

/** False while no read of this process has been at risk. All input is fresh then. */
export const hasOrigins = (): boolean => hasStamped

/** Returns the next free number. */
export const stamp = (value: unknown, origin: Origin, number = 0): number => {
  hasStamped = true
  if (typeof value !== "object" || !hasParts(value)) return number
  // A migration can return the same constant for each row.
  if (stampOf(value) === undefined && Object.isExtensible(value)) new Stamp(value, origin, number)
  let next = number + 1
  if (isFields(value)) for (const name in value) next = stamp(value[name], origin, next)
  else for (const element of value.values()) next = stamp(element, origin, next)
  return next
}

export const hasStamps = (value: unknown): boolean => {
  for (const one of objectsIn(value)) if (stampOf(one) !== undefined) return true
  return false
}

export const copyWithStamps = (value: unknown): unknown => {
  const copy = ownCopyOf(value)
  const visit = (original: unknown, own: unknown): void => {
    if (own === original || !hasParts(own)) return
    const found = stampOf(original)
    if (found !== undefined) new Stamp(own, found.origin, found.number)
    const originals = partsOf(original)
    for (const [i, part] of partsOf(own).entries()) visit(originals[i], part)
  }
  visit(value, copy)
  return copy
}

type Outlined = readonly [value: unknown, outline: Outline]

const outlinedPartsOf = ([value, outline]: Outlined): Array<Outlined> => {
  if (isContainer(value)) return partsOf(value).map((one, i) => [one, elementOf(outline, value, i)])
  const variants = knownVariantsOf(outline, value) ?? []
  return Object.entries(value as Fields).map(([name, part]) => [part, fieldIn(variants, name) ?? anything])
}

/** In the order of `stamp`. */
const numbered = (one: Outlined): Array<Outlined> =>
  hasParts(one[0]) ? [one, ...outlinedPartsOf(one).flatMap(numbered)] : []

/** Wrappers such as `optional` make another outline of the same parts. */
const isSameSchema = (a: Outline, b: Outline): boolean => {
  const partsIn = (outline: Outline) =>
    outline().flatMap((one): Array<unknown> => (one.type === "object" ? [one.fields] : "rest" in one ? [one.rest] : []))
  return isMade(a) === isMade(b) && partsIn(a).some((part) => partsIn(b).includes(part))
}

/**
 * Adds to `stored` the objects that `given` takes from other reads, such as the lines of a cart in a new order. They count only
 * under the schema that they were read with: another schema may be meant to strip or to convert them.
 */
export function* withBorrowed(
  outline: Outline,
  given: unknown,
  stored: unknown
): Steps<{ readonly base: unknown; readonly isBelowTransform: boolean }> {
  const rows = new Map<Origin, Array<Outlined>>()
  for (const one of hasStamped ? objectsIn(given) : []) {
    const origin = stampOf(one)?.origin
    if (origin === undefined || rows.has(origin)) continue
    rows.set(origin, numbered([yield* awaited(origin.value()), outlineOf(origin.schema)]))
  }
  let isBelowTransform = false
  if (rows.size === 0) return { base: stored, isBelowTransform }
  const own = new Set(Array.from(objectsIn(stored), contentOf))
  const seen = new Set<unknown>()
  const add = ([part, inner]: Outlined, base: unknown, isBelow: boolean): unknown => {
    if (!hasParts(part) || seen.has(part)) return base
    seen.add(part)
    const found = stampOf(part)
    const read = found && rows.get(found.origin)?.[found.number]
    const isBorrowed = read !== undefined && isSameSchema(read[1], inner) && !own.has(contentOf(read[0]))
    isBelowTransform ||= isBorrowed && isBelow
    if (isBorrowed) for (const one of objectsIn(read[0])) own.add(contentOf(one))
    const before = isBorrowed ? read[0] : base
    const names = part instanceof Map ? [...part.keys()] : isFields(part) ? Object.keys(part) : []
    const entries = new Map(before instanceof Map ? before : isFields(before) ? Object.entries(before) : [])
    const added = outlinedPartsOf([part, inner]).flatMap((one, i) => {
      const value = add(one, entries.get(names[i]), isBelow || isMade(inner))
      return Object.is(value, entries.get(names[i])) ? [] : [[names[i], value] as const]
    })
    if (added.length === 0) return before
    if (part instanceof Map) return new Map([...entries, ...added])
    if (isFields(part)) return Object.fromEntries([...entries, ...added])
    return withElements(part, [...partsOf(before), ...added.map(([, value]) => value)])
  }
  const base = add([given, outline], stored, false)
  return { base, isBelowTransform }
}
