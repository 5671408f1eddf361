/**
 * If a read returns a value with parts that the schema does not know, each of its objects carries a base: a copy of its
 * stored content. A later write takes those parts from the base. No other state of a read influences what a write stores.
 */

import { copyOf } from "../../format/values.ts"
import { knownTreeOf } from "../libraries/treeOf.ts"
import type { Fields } from "../structure/Fields.ts"
import { anything } from "../tree/nodeOf.ts"
import type { Schema } from "../tree/Schema.ts"
import type { SchemaNode } from "../tree/SchemaNode.ts"
import { type Container, childNodesIn, hasParts, isContainer, withElements } from "./leaves.ts"

export interface Source {
  readonly schema: Schema
  /** The name of the collection. It is undefined for queues, so all queues count as one source. */
  readonly name?: string
  /** The `mapKey` of the row's stored key, if a read has returned the row. */
  readonly storedKey?: string
}

export interface Base {
  readonly stored: unknown
  readonly node: SchemaNode
  readonly source: Source
  /** The fields of `stored` that the read has left out. */
  readonly hidden?: ReadonlyArray<string>
}

class Existing {
  constructor(object: object) {
    // biome-ignore lint/correctness/noConstructorReturn: the private fields of a subclass are added to this object.
    return object
  }
}

/**
 * Attaches a base to an existing object as a private field. A private field is as invisible as an entry of a WeakMap,
 * but a WeakMap would slow down garbage collection for long lists.
 */
class OwnCarrier extends Existing {
  readonly #base: Base

  constructor(object: object, base: Base) {
    super(object)
    this.#base = base
  }

  static baseOf(value: unknown): Base | undefined {
    return typeof value === "object" && value !== null && #base in value ? value.#base : undefined
  }
}

/**
 * All copies of the package use one class, because a row that one copy has read can be written through another.
 * Increase the number whenever `Base` or anything in it changes.
 */
const key = Symbol.for("reefkv/bases/3")
const holder: typeof globalThis & { [key]?: typeof OwnCarrier } = globalThis
holder[key] ??= OwnCarrier
const Carrier = holder[key]

export const { baseOf } = Carrier

/** Gives each object in the value its base, and returns the copy of the whole value. */
export const attachBases = (source: Source, value: unknown, node = knownTreeOf(source.schema) ?? anything): unknown => {
  if (!hasParts(value)) return copyOf(value)
  let nodeAt: ReturnType<typeof childNodesIn> | undefined
  const stored = mapObjects(value, (part, at) => {
    if (node === anything || !hasParts(part)) return attachBases(source, part, anything)
    nodeAt ??= childNodesIn(node, value)
    return attachBases(source, part, nodeAt(at) ?? anything)
  })
  // The object may already have a base, because a migration can return the same constant for each row.
  if (!baseOf(value) && Object.isExtensible(value)) new Carrier(value, { stored, node, source })
  return stored
}

/** Gives a new object its base, and returns the object. */
export const withBase = <A extends object>(object: A, base: Base | undefined): A => {
  if (base !== undefined) new Carrier(object, base)
  return object
}

/** Gives `copy` the base of `original`, and returns `copy`. It must be a new object without a base. */
export const withBaseOf = <A extends object>(original: unknown, copy: A): A => withBase(copy, baseOf(original))

/** A shallow copy in which `change` has replaced the parts that are objects. */
export const mapObjects = (
  value: Container | Fields,
  change: (part: unknown, at: string | number) => unknown
): object => {
  if (isContainer(value)) {
    const elements: Array<unknown> = Array.isArray(value) ? [...value] : [...value.values()]
    for (let i = 0; i < elements.length; i++) if (typeof elements[i] === "object") elements[i] = change(elements[i], i)
    return withElements(value, elements)
  }
  const copy = { ...value }
  for (const name in copy) if (typeof copy[name] === "object") copy[name] = change(copy[name], name)
  return copy
}
