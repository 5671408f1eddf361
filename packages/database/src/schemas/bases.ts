/** The objects that a read has returned carry their own base: a copy of what they held. No other trace of a read decides what a write stores. */

import { copyOf, expandsBeyond } from "@reefkv/format/internal"
import { orElse, ownCopyOf } from "./compare.ts"
import { inputOutlineOf } from "./inputOutlineOf.ts"
import { type Container, hasParts, isContainer, objectsIn, outlinesIn, withElements } from "./leaves.ts"
import { anything, type Outline } from "./Outline.ts"
import type { Schema } from "./parts.ts"
import type { Fields } from "./withDefaults.ts"

export interface Source {
  readonly schema: Schema
  /** The collection. Queues have none, so they count as one source. */
  readonly name?: string
}

export interface Base {
  readonly stored: unknown
  readonly outline: Outline
  readonly source: Source
}

class Existing {
  constructor(object: object) {
    // biome-ignore lint/correctness/noConstructorReturn: the private fields of a subclass are added to this object.
    return object
  }
}

/** Private fields are as invisible as the entries of a WeakMap, which would slow the garbage collection of long lists. */
class Carrier extends Existing {
  readonly #base: Base

  constructor(object: object, base: Base) {
    super(object)
    this.#base = base
  }

  static baseOf(value: unknown): Base | undefined {
    return typeof value === "object" && value !== null && #base in value ? value.#base : undefined
  }
}

export const { baseOf } = Carrier

export const carriesBases = (value: unknown): boolean => [...objectsIn(value)].some(baseOf)

/** Gives each object in the value its base, and returns the copy of the whole value. */
export const attachBases = (source: Source, value: unknown, outline = inputOutlineOf(source.schema)): unknown => {
  if (!hasParts(value)) return copyOf(value)
  let outlineAt: ReturnType<typeof outlinesIn> | undefined
  const stored = mapObjects(value, (part, at) => {
    if (!hasParts(part)) return copyOf(part)
    outlineAt ??= outlinesIn(outline ?? anything, value)
    return attachBases(source, part, outlineAt(at) ?? anything)
  })
  // A migration can return the same constant for each row.
  if (!baseOf(value) && Object.isExtensible(value)) new Carrier(value, { stored, outline: outline ?? anything, source })
  return stored
}

const plainClasses = new Set<unknown>(["Object", "Array", "Map", "Set", undefined])

/** Instances of classes are not copied, because a schema may ask for them. Throws at a cycle. */
export const copyWithBases = (value: unknown): unknown => {
  if (!hasParts(value)) return ownCopyOf(value)
  const prototype: object | null = Object.getPrototypeOf(value)
  const isLiteral = prototype === Object.prototype || prototype === Array.prototype
  if (!isLiteral && !plainClasses.has(prototype?.constructor?.name)) return value
  return withBaseOf(value, mapObjects(value, copyWithBases))
}

/** The same for a value of the program. Undefined if it is too large or cannot be read, which its validation reports. */
export const takenCopyOf = <A>(value: A): A | undefined =>
  orElse(() => (expandsBeyond(value) ? undefined : (copyWithBases(value) as A)), undefined)

/** `copy` is a new object. */
export const withBaseOf = <A extends object>(original: unknown, copy: A): A => {
  const base = baseOf(original)
  if (base !== undefined) new Carrier(copy, base)
  return copy
}

/** A shallow copy in which `change` has replaced the parts that are objects. */
const mapObjects = (value: Container | Fields, change: (part: unknown, at: string | number) => unknown): object => {
  if (isContainer(value)) {
    const elements: Array<unknown> = []
    for (const part of value.values()) elements.push(typeof part === "object" ? change(part, elements.length) : part)
    return withElements(value, elements)
  }
  const copy = { ...value }
  for (const name in copy) if (typeof copy[name] === "object") copy[name] = change(copy[name], name)
  return copy
}
