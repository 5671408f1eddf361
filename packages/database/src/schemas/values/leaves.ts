/** Divides values into their parts. */

import { type Fields, isFields } from "../structure/Fields.ts"
import { elementIn, fieldIn, isOpen, variantsOf } from "../structure/inputs.ts"
import { anything } from "../tree/nodeOf.ts"
import type { SchemaNode } from "../tree/SchemaNode.ts"
import { contentOf, orElse } from "./compare.ts"

export type Container = Array<unknown> | Set<unknown> | Map<unknown, unknown>

export const isContainer = (value: unknown): value is Container =>
  Array.isArray(value) || value instanceof Map || value instanceof Set

export const hasParts = (value: unknown): value is Container | Fields => isFields(value) || isContainer(value)

export const partsOf = (value: unknown): Array<unknown> =>
  isContainer(value) ? [...value.values()] : isFields(value) ? Object.values(value) : []

/** A container like `value` with other elements. */
export const withElements = (value: Container, elements: Array<unknown>): Container => {
  if (Array.isArray(value)) return elements
  return value instanceof Set ? new Set(elements) : new Map(Array.from(value.keys(), (key, i) => [key, elements[i]]))
}

export const partAt = (value: unknown, key: unknown): unknown => {
  if (value instanceof Map) return value.get(key)
  return hasParts(value) && Object.hasOwn(value, String(key)) ? Reflect.get(value, String(key)) : undefined
}

/**
 * A direct part of a value, with its key and its node. The node is undefined for a field that the schema does not
 * know.
 */
export type Child = readonly [key: unknown, part: unknown, node: SchemaNode | undefined]

/** Returns a function that finds the node of a part of `value`, by the name of its field or by its position. */
export const childNodesIn = (node: SchemaNode, value: Container | Fields): ((at: string | number) => Child[2]) => {
  if (isFields(value)) {
    const variants = isOpen(node) ? [] : variantsOf(node, value)
    return (name) => (variants.length === 0 ? anything : fieldIn(variants, String(name)))
  }
  const type = value instanceof Map ? "map" : value instanceof Set ? "set" : "array"
  return (position) => elementIn(node, type, Number(position))
}

export const childrenOf = (node: SchemaNode, value: unknown): Array<Child> => {
  if (!hasParts(value)) return []
  const nodeAtPath = childNodesIn(node, value)
  if (isFields(value)) return Object.keys(value).map((name) => [name, value[name], nodeAtPath(name)])
  if (value instanceof Map) return Array.from(value, ([key, part], i) => [key, part, nodeAtPath(i)])
  return partsOf(value).map((part, i) => [i, part, nodeAtPath(i)])
}

/**
 * Returns a fingerprint of a value, for use as a Map key. Equal values have the same fingerprint, whatever the order of
 * their fields. A date equals its JSON string, because a date comes back from a browser in that form. If a node is
 * given, unknown fields are ignored. A value with a cycle has the empty fingerprint.
 */
export const printOf = (value: unknown, node = anything): string => orElse(() => print(value, node), "")

const print = (value: unknown, node: SchemaNode): string => {
  if (!hasParts(value)) return contentOf(value instanceof Date ? value.toJSON() : value)
  const parts = childrenOf(node, value).flatMap(([key, part, inner]) =>
    inner === undefined || part === undefined ? [] : [contentOf(key) + print(part, inner)]
  )
  return `(${parts.sort().join()})`
}

/** Returns all objects and containers in a value. Each appears once, so cycles are safe. */
export const objectsIn = (value: unknown): Set<object> => {
  const found = new Set<object>(hasParts(value) ? [value] : [])
  for (const one of found) for (const part of partsOf(one)) if (hasParts(part)) found.add(part)
  return found
}

export const isNotANumber = (part: unknown): boolean => Number.isNaN(part instanceof Date ? part.getTime() : part)

/** Counts the parts of a value that are NaN or an invalid date. */
export const countNaN = (value: unknown): number => [...objectsIn(value)].flatMap(partsOf).filter(isNotANumber).length

/**
 * A leaf is a value without parts, encoded together with the name of its field. The rest of its path is left out,
 * because a program can move objects.
 */
export type Leaf = string

export const leafOf = (name: string, value: unknown): Leaf => `${name}\0${printOf(value)}`

export const nameOfLeaf = (leaf: Leaf): string => leaf.slice(0, leaf.indexOf("\0"))

export const leavesOf = (value: unknown): Array<Leaf> => {
  const leaves: Array<Leaf> = []
  const objects = new Map<Container | Fields, string>()
  const add = (part: unknown, field: string): void => {
    if (hasParts(part)) objects.set(part, field)
    else if (part !== undefined) leaves.push(leafOf(field, part))
  }
  add(value, "")
  for (const [one, field] of objects) {
    if (isContainer(one)) for (const element of one.values()) add(element, field)
    else for (const [own, part] of Object.entries(one)) add(part, own)
  }
  return leaves
}
