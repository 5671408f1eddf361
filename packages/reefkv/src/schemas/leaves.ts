/** Divides values into their smallest parts, to find what two of them have in common. */

import { contentOf } from "./compare.ts"
import { elementIn, fieldIn, isForeign, isMade, isOpen, type Outline, variantsOf } from "./Outline.ts"
import { type Fields, isFields } from "./withDefaults.ts"

export type Container = Array<unknown> | Set<unknown> | Map<unknown, unknown>

export const isContainer = (value: unknown): value is Container =>
  Array.isArray(value) || value instanceof Map || value instanceof Set

export const hasParts = (value: unknown): value is Container | Fields => isFields(value) || isContainer(value)

export const partsOf = (value: unknown): Array<unknown> =>
  isContainer(value) ? [...value.values()] : isFields(value) ? Object.values(value) : []

/** A container like `value` with other elements. */
export const withElements = (value: Container, elements: Array<unknown>): Container => {
  if (value instanceof Map) return new Map(Array.from(value.keys(), (key, i) => [key, elements[i]]))
  return value instanceof Set ? new Set(elements) : elements
}

export const elementOf = (outline: Outline, value: Container, index: number): Outline =>
  elementIn(outline, Array.isArray(value) ? "array" : value instanceof Map ? "map" : "set", index)

/** Undefined if the outline says nothing about the fields of the value. */
export const knownVariantsOf = (outline: Outline, value: unknown) => {
  if (!isFields(value) || isOpen(outline)) return undefined
  const variants = variantsOf(outline, value)
  return variants.length === 0 ? undefined : variants
}

/** All objects and containers in a value. Each appears once, so a cycle ends. */
export const objectsIn = (value: unknown): Set<object> => {
  const found = new Set<object>(hasParts(value) ? [value] : [])
  for (const one of found) for (const part of partsOf(one)) if (hasParts(part)) found.add(part)
  return found
}

/** A value without parts, behind the name of its field. The rest of its path is left out, because a program can move objects. */
export type Leaf = string

const leafOf = (name: string, value: unknown): Leaf => `${name}\0${contentOf(value)}`

export const nameOfLeaf = (leaf: Leaf): string => leaf.slice(0, leaf.indexOf("\0"))

export const leavesOf = (value: unknown, name = ""): Array<Leaf> => {
  const leaves: Array<Leaf> = []
  const objects = new Map<Container | Fields, string>()
  const add = (part: unknown, field: string): void => {
    if (hasParts(part)) objects.set(part, field)
    else if (part !== undefined) leaves.push(leafOf(field, part))
  }
  add(value, name)
  for (const [one, field] of objects) {
    if (isContainer(one)) for (const element of one.values()) add(element, field)
    else for (const [own, part] of Object.entries(one)) add(part, own)
  }
  return leaves
}

/** The parts of a stored value that its schema does not know, and with `withMade` also those that it would transform. */
export const marksOf = (outline: Outline, value: unknown, withMade = false): Array<Leaf> => {
  const marks: Array<Leaf> = []
  const seen = new Set<unknown>()
  const visit = (own: Outline | undefined, part: unknown, name: string): void => {
    if (part === undefined || seen.has(part)) return
    if (hasParts(part)) seen.add(part)
    if (own === undefined || isForeign(own, part)) return void marks.push(leafOf(name, part))
    if (withMade && isMade(own)) for (const leaf of leavesOf(part, name)) marks.push(leaf)
    if (isContainer(part) && !isOpen(own)) {
      for (const [i, element] of partsOf(part).entries()) visit(elementOf(own, part, i), element, name)
    }
    const variants = knownVariantsOf(own, part)
    if (variants === undefined) return
    for (const [field, inner] of Object.entries(part as Fields)) visit(fieldIn(variants, field), inner, field)
  }
  visit(outline, value, "")
  return marks
}
