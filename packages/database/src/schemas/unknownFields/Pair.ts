/** Matches each part of a written value with its base, the corresponding part of the stored value. */

import { isFields } from "../structure/Fields.ts"
import { hasTransform, isOpen, variantsOf } from "../structure/inputs.ts"
import type { SchemaNode } from "../tree/SchemaNode.ts"
import { type Base, baseOf } from "../values/bases.ts"
import { childrenOf, hasParts, objectsIn, partAt, partsOf, printOf } from "../values/leaves.ts"
import { byContent, byId, type Clue, haveOtherIds, idOf, matchElements } from "../values/matchElements.ts"
import { unknownsIn } from "./quickChecks.ts"

export interface Pair {
  readonly given: unknown
  readonly node: SchemaNode
  readonly base: Base
  /**
   * True if the part is certainly the same object as its base: by identity, key or `id`, or because it is equal.
   * Otherwise the part is a spread copy of its base, or is new.
   */
  readonly isSame: boolean
  /** The parts that the schema knows, by their names, keys or indexes. */
  readonly parts: ReadonlyMap<unknown, Pair>
}

/**
 * Returns whether two nodes come from the same schema. Their parts are compared, because wrappers such as `optional`
 * create a different node with the same parts.
 */
const isSameSchema = (a: SchemaNode, b: SchemaNode): boolean => {
  const partsIn = (node: SchemaNode) =>
    node.inputs.flatMap((one): Array<unknown> => (one.type === "object" ? [one.fields] : one.rest ? [one.rest] : []))
  return hasTransform(a) === hasTransform(b) && partsIn(a).some((part) => partsIn(b).includes(part))
}

const byIdentity: Clue = { keysOf: (one) => [baseOf(one)?.stored ?? one], proves: true }

/** The marks of a value are its unknown parts, which a spread copy carries along, but which new input would not have. */
const allMarksOf = (node: SchemaNode, part: unknown): Array<string> =>
  [unknownsIn(node, part).toSorted().join()].filter((all) => all !== "")

export const paired = (value: unknown, row: Base): Pair => {
  /**
   * Returns the base that an object from a read carries. The base is ignored if it comes from a different schema,
   * whose unknown fields may mean something else here.
   */
  const carriedBy = (given: unknown, node: SchemaNode): Base | undefined => {
    const base = baseOf(given)
    if (base?.source.schema === row.source.schema) return isOpen(base.node) ? { ...base, node } : base
    return base !== undefined && isSameSchema(base.node, node) ? base : undefined
  }

  let objects: Map<string | undefined, Base> | undefined
  /**
   * Finds the base of an object that was moved here from elsewhere in the row. The object must equal a stored object,
   * or have all marks of a stored object that is no longer in the row.
   */
  const movedHere = (given: unknown, { node, stored }: Base): Base | undefined => {
    if (!isFields(given) || given === value || printOf(given) === printOf(stored)) return undefined
    if (objects === undefined) {
      objects = new Map()
      const remaining = new Set(Array.from(objectsIn(value), (one) => printOf(one)))
      for (const base of objectsBelow(row)) {
        const print = printOf(base.stored)
        const keys = remaining.has(print) ? [print] : allMarksOf(base.node, base.stored)
        for (const key of keys) objects.set(key, base)
      }
    }
    const spread = isFields(stored) ? undefined : objects.get(allMarksOf(node, given)[0])
    return objects.get(printOf(given)) ?? (haveOtherIds(given, spread?.stored) ? undefined : spread)
  }

  const cluesFor = (element: SchemaNode): Array<Clue> => [
    byIdentity,
    byContent,
    byId,
    { keysOf: (one) => allMarksOf(element, one), proves: false },
    { keysOf: (one) => unknownsIn(element, one), proves: false },
    { keysOf: (one) => [printOf(one, element)], proves: true }
  ]

  const pair = (given: unknown, node: SchemaNode, atPath: Base, isCertain: boolean): Pair => {
    const carried = carriedBy(given, node)
    const base = carried ?? (isCertain ? undefined : movedHere(given, atPath)) ?? atPath
    const isSame = isCertain || carried !== undefined
    const [children, before] = [childrenOf(node, given), childrenOf(base.node, base.stored)]
    const byKey = new Map(before.map((child) => [child[0], child]))
    const element = isFields(given) || given instanceof Map ? undefined : children.at(-1)?.[2]
    const matches = element && matchElements(partsOf(given), partsOf(base.stored), cluesFor(element))
    const tupleLength = Math.max(0, ...node.inputs.map((one) => one.items.length))
    const parts = new Map<unknown, Pair>()
    for (const [i, [key, part, inner]] of children.entries()) {
      if (inner === undefined) continue
      // Match tuple items by position, as fields are matched by name.
      const isElement = matches !== undefined && i >= tupleLength
      const [, stored, storedNode = inner] = byKey.get(isElement ? matches[i]?.index : key) ?? []
      const own = { source: base.source, stored, node: storedNode }
      const isCertain = isElement ? matches[i]?.isCertain === true : isSameAt({ given, node, isSame }, key, own)
      parts.set(key, pair(part, inner, own, isCertain))
    }
    return { given, node, base, isSame, parts }
  }
  return pair(value, row.node, row, true)
}

/**
 * Returns whether the part at `key` is certainly the same object as `base`. An equal object inside a new parent counts
 * as new. Otherwise a new owner, for example, could inherit the old owner's rights from fields that the schema does not
 * know.
 */
const isSameAt = ({ given, isSame, node }: Omit<Pair, "base" | "parts">, key: unknown, base: Base): boolean => {
  const part = partAt(given, key)
  if (!hasParts(part) || !hasParts(base.stored)) return false
  if (idOf(part) !== undefined && idOf(base.stored) !== undefined) return !haveOtherIds(part, base.stored)
  const isEntry = isFields(given)
    ? variantsOf(node, given).some(({ fields, rest }) => rest !== undefined && !fields.has(String(key)))
    : given instanceof Map
  return isEntry || (isSame && printOf(part, base.node) === printOf(base.stored, base.node))
}

const objectsBelow = ({ node, source, stored }: Base): Array<Base> =>
  childrenOf(node, stored).flatMap(([, part, inner]) => {
    if (inner === undefined) return []
    const base = { source, stored: part, node: inner }
    return isFields(part) ? [base, ...objectsBelow(base)] : objectsBelow(base)
  })
