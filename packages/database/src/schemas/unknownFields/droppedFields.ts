/**
 * Refuses a write that would lose an undeclared stored field: one in a nested object of the row that the write replaces,
 * or one in an object that was read elsewhere. The check has no influence on what is stored; rewritten.ts decides that.
 *
 * The program removes a field on purpose if it sets the field to undefined, or removes its parent. An object with another
 * `id`, or of another member of a union, is a different object, so the stored object counts as removed too.
 */

import { CollectionError, type CollectionErrorDetails } from "../../errors/errors.ts"
import { eachElement } from "../../format/indexPaths.ts"
import { shownPath } from "../../format/shown.ts"
import { knownTreeOf } from "../libraries/treeOf.ts"
import { type Fields, isFields } from "../structure/Fields.ts"
import { areOtherMembers, isOpen, isSameVariant, variantsOf } from "../structure/inputs.ts"
import { anything } from "../tree/nodeOf.ts"
import type { SchemaNode } from "../tree/SchemaNode.ts"
import { baseOf } from "../values/bases.ts"
import { childrenOf, hasParts, isContainer, type Leaf, leafOf, partAt, partsOf, printOf } from "../values/leaves.ts"
import { byContent, byId, byLeaves, type Clue, haveOtherIds, idOf, matchElements } from "../values/matchElements.ts"
import { isUnset } from "./hidden.ts"
import { transformsContainers, unknownsIn } from "./quickChecks.ts"

export interface Write {
  readonly node: SchemaNode
  /** The value that the write replaces, if any. */
  readonly stored: unknown
  /** What the program has passed to the write. */
  readonly given: unknown
  readonly result: unknown
  /** Returns false for an undeclared field that may be lost, such as one that the schema computes. */
  readonly isProtected: (leaf: Leaf) => boolean
}

type Path = ReadonlyArray<string>

const droppedError = (path: Path, isMoved: boolean, details: CollectionErrorDetails): CollectionError => {
  const field = shownPath(path).replaceAll(`.${eachElement}`, eachElement)
  const problem = isMoved
    ? `the value was read elsewhere, and would lose its undeclared field ${field}. To keep the field, copy the row with copyFrom. To give it up, pass { fresh: true }`
    : `the write would drop the stored field ${field}, which the schema does not declare. To keep it, spread the stored object into the new one. To remove it, add the migration { drop: [${JSON.stringify(field)}] }`
  return new CollectionError("invalid-value", problem, { ...details, field })
}

/** The objects of a value at the positions that the schema describes, beginning with the value itself. */
const describedIn = (node: SchemaNode, value: unknown): Array<readonly [Fields, SchemaNode]> => {
  if (isOpen(node)) return []
  const below = childrenOf(node, value).flatMap(([, part, inner]) => (inner ? describedIn(inner, part) : []))
  return isFields(value) ? [[value, node], ...below] : below
}

const undeclaredOf = (node: SchemaNode, value: unknown): Array<string> =>
  childrenOf(node, value).flatMap(([name, part, inner]) => (inner || part === undefined ? [] : [String(name)]))

export const refuseDropped = (write: Write, details: CollectionErrorDetails): void => {
  const { given, isProtected, node, result, stored } = write
  // A transform may reorder elements, so the result's fields are counted, and not looked up at their positions.
  const kept = new Map<Leaf, number>()
  for (const [object, own] of describedIn(node, result)) {
    for (const name of object === result ? [] : undeclaredOf(own, object)) {
      const leaf = leafOf(name, object[name])
      kept.set(leaf, (kept.get(leaf) ?? 0) + 1)
    }
  }
  const mayFilter = transformsContainers(node)
  const byOwnId = Map.groupBy(describedIn(node, stored).slice(isFields(stored) ? 1 : 0), ([one]) => idOf(one))

  /** Finds the stored object with the same schema and `id`, which the program has rebuilt at another position. */
  const movedHere = (own: SchemaNode, value: Fields): Fields | undefined => {
    const fields = variantsOf(own, value).map((one) => one.fields)
    const same = idOf(value) === undefined ? undefined : byOwnId.get(idOf(value))
    return same?.find(([one, other]) => variantsOf(other, one).some((variant) => fields.includes(variant.fields)))?.[0]
  }
  const needed: Array<{ readonly leaf: Leaf; readonly path: Path; readonly isGiven: boolean }> = []
  const noteReplaced = (own: SchemaNode, value: Fields, before: unknown, path: Path): void => {
    for (const name of undeclaredOf(own, before)) {
      const [leaf, part] = [leafOf(name, partAt(before, name)), partAt(value, name)]
      const isDeleted = part === undefined && partAt(baseOf(value)?.stored, name) !== undefined
      const named = part === undefined ? undefined : leafOf(name, part)
      const hasNewValue = named !== undefined && named !== leaf && kept.has(named)
      if (isUnset(value, name) || isDeleted || hasNewValue || !isProtected(leaf)) continue
      needed.push({ leaf, path: [...path, name], isGiven: named === leaf })
    }
  }
  const checkMoved = (own: SchemaNode, value: Fields, path: Path): void => {
    const base = baseOf(value)
    // With a transform, a field may be computed by the source's schema, or filtered out together with its object.
    if (base === undefined || mayFilter) return
    if (transformsContainers(knownTreeOf(base.source.schema) ?? anything)) return
    for (const name of undeclaredOf(own, value).filter((one) => undeclaredOf(base.node, base.stored).includes(one))) {
      const isKept = path.length === 0 ? partAt(result, name) !== undefined : kept.has(leafOf(name, value[name]))
      if (!isKept && base.source.name !== details.collection) throw droppedError([...path, name], true, details)
    }
  }
  const visit = (own: SchemaNode, value: unknown, atPath: unknown, path: Path): void => {
    if (!hasParts(value) || isOpen(own)) return
    if (isContainer(value)) {
      const replaced = value instanceof Map ? undefined : replacedElements(own, value, atPath)
      for (const [i, [key, part, inner = anything]] of childrenOf(own, value).entries())
        visit(inner, part, replaced ? replaced[i] : partAt(atPath, key), [...path, eachElement])
      return
    }
    const isReplaced = isSameVariant(own, atPath, value) && (path.length === 0 || !haveOtherIds(value, atPath))
    const found = isReplaced ? atPath : movedHere(own, value)
    const before = areOtherMembers(own, found, value) ? undefined : found
    if (path.length > 0) noteReplaced(own, value, before, path)
    checkMoved(own, value, path)
    for (const [key, part, inner] of childrenOf(own, value)) {
      const isListed = variantsOf(own, value).some(({ fields }) => fields.has(String(key)))
      if (inner !== undefined) visit(inner, part, partAt(before, key), [...path, isListed ? String(key) : eachElement])
    }
  }
  visit(node, given, stored, [])
  // Count first the fields that the program has passed on, so that among equal fields the error names a missing one.
  for (const { isGiven, leaf, path } of needed.sort((a, b) => Number(b.isGiven) - Number(a.isGiven))) {
    const count = kept.get(leaf) ?? 0
    if (count > 0) kept.set(leaf, count - 1)
    // A field that the program has passed on is not lost if a transform removes the whole object.
    else if (!isGiven || !mayFilter) throw droppedError(path, false, details)
  }
}

/**
 * Returns the stored element that each given element replaces. An element is new if it has another `id`, or shares no
 * value with a stored element that is still unmatched.
 */
const replacedElements = (node: SchemaNode, value: unknown, stored: unknown): Array<unknown> => {
  const [given, earlier] = [partsOf(value), isContainer(stored) ? partsOf(stored) : []]
  const element = earlier.length === 0 ? undefined : childrenOf(node, value).at(-1)?.[2]
  if (element === undefined) return []
  const marksOf = (one: unknown) => unknownsIn(element, one)
  const clueOf = (keysOf: Clue["keysOf"]): Clue => ({ keysOf, proves: false })
  const tupleLength = Math.max(0, ...node.inputs.map((one) => one.items.length))
  const [ours, theirs] = [given.slice(tupleLength), earlier.slice(tupleLength)]
  const storedOnes = new Set(theirs)
  /**
   * Excludes objects from a read that have not matched a stored element so far, because they were added from elsewhere.
   */
  const unlessAdded = (keysOf: Clue["keysOf"]) =>
    clueOf((one) => (hasParts(one) && (storedOnes.has(one) || baseOf(one) === undefined) ? keysOf(one) : []))
  const matches = matchElements(ours, theirs, [
    clueOf((one) => [printOf(baseOf(one)?.stored ?? one)]),
    byContent,
    byId,
    clueOf((one) => [marksOf(one).toSorted().join()].filter((all) => all !== "")),
    clueOf((one) => [printOf(one, element)]),
    unlessAdded(marksOf),
    unlessAdded(byLeaves.keysOf)
  ])
  return [
    ...given.slice(0, tupleLength).map((_, i) => earlier[i]),
    ...matches.map((match) => match && theirs[match.index])
  ]
}
