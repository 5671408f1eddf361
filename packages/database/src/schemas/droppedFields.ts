/**
 * Finds the stored fields that a write loses although the program has not removed them. This happens to fields that the
 * schema does not know. The check runs after the result is final, so it has no influence on what is stored;
 * rewritten.ts decides that.
 *
 * A field counts as stored only if it is in the row that the write replaces, or in an object that a read has returned.
 * A copy such as `{ ...row }` does not count, because it cannot be distinguished from new input.
 *
 * The program removes a field if it sets the field to undefined, deletes it from an object that a read has returned, or
 * removes its parent. A nested object with another `id`, or of another member of a tagged union, is a different object,
 * so the stored object counts as removed too.
 */

import { eachElement, shownPath } from "@reefkv/format/internal"
import { type Base, baseOf, type Source } from "./bases.ts"
import { inputOutlineOf, outlineOfOutput } from "./inputOutlineOf.ts"
import { childrenOf, hasParts, isContainer, type Leaf, leafOf, objectsIn, partAt, partsOf, printOf } from "./leaves.ts"
import { byContent, byId, byLeaves, type Clue, haveOtherIds, idOf, matchElements } from "./matchElements.ts"
import { isOpen, type ObjectOption, type Outline, variantsOf } from "./Outline.ts"
import { mayHaveUnknowns, unknownsCheckOf, unknownsIn } from "./quickChecks.ts"
import { outputOf } from "./runs.ts"
import type { Steps } from "./steps.ts"
import { hasUnknownField, unknownFieldsIn } from "./unknownFields.ts"
import { eachValue } from "./valueSources.ts"
import { type Fields, isFields } from "./withDefaults.ts"

export interface DroppedField {
  /** The path, with `[]` for the elements of an array or a set, and `*` for the keys of a record or a map. */
  readonly field: string
  /**
   * Why the field was lost:
   * - `row`: the write has replaced the row.
   * - `object`: the write has replaced the nested object that had the field.
   * - `variant`: the write has changed that object to another member of a union.
   * - `moved`: the object was read elsewhere, and the field was not carried over.
   */
  readonly cause: "row" | "object" | "variant" | "moved"
}

export interface Write {
  readonly source: Source
  /** The value that the write replaces. Undefined if there is none, or if the write has not read it. */
  readonly stored: unknown
  /** What the program has passed to the write. */
  readonly given: unknown
  readonly result: unknown
}

export function* droppedFields({ given, result, source, stored }: Write): Steps<Array<DroppedField>> {
  const keepsStored = hasFieldsOf(result, stored)
  if (keepsStored && hasFieldsOf(result, given)) return []
  const reads = [...objectsIn(given)].flatMap((one) => baseOf(one) ?? []).filter(mayHaveUnknownParts)
  if (reads.length === 0 && (keepsStored || !mayHaveUnknowns(source.schema, stored))) return []
  const declared = inputOutlineOf(source.schema)
  const outline = declared ?? outlineOfOutput((yield* outputOf(source.schema, stored)) ?? result)
  const row = { source, stored, outline }
  const [expected, written] = [new Survey(outline, given, stored), new Survey(outline, result, undefined)]
  // Consider only the names of stored fields. Any other unknown field is surplus input, which a schema is meant to
  // strip, so its value is not even compared.
  const storedNames = fieldNamesIn([stored, ...reads.map((base) => base.stored)])
  const [inStored, inGiven, inResult] = [stored, given, result].map((value) =>
    countsOf(unknownFieldsIn(outline, value, storedNames))
  )
  const isLost = (leaf: Leaf, before: Counts | undefined) => (inResult?.get(leaf) ?? 0) < (before?.get(leaf) ?? 0)

  function* causeOf({
    carriers,
    givenPart,
    name,
    path,
    storedPart
  }: Sighting): Steps<DroppedField["cause"] | undefined> {
    if (storedPart !== undefined) {
      const leaf = leafOf(name, storedPart)
      if (isLost(leaf, inStored) && (yield* hasUnknownField(row, leaf))) return path.length === 0 ? "row" : "object"
    }
    if (givenPart === undefined || !storedNames.has(name)) return undefined
    const leaf = leafOf(name, givenPart)
    if (!isLost(leaf, inGiven)) return undefined
    // An equal field elsewhere in the replaced row counts as the source only if the row loses that field too.
    for (const base of isLost(leaf, inStored) ? [...carriers, row] : carriers) {
      if (yield* hasUnknownField(base, leaf)) return "moved"
    }
    return undefined
  }

  const dropped: Array<DroppedField> = []
  for (const [pathId, { fields, objects }] of expected.summaries) {
    const found = written.summaries.get(pathId)
    for (const [name, all] of fields) {
      const sightings = all.filter(({ isRemoved }) => !isRemoved)
      const results = found?.fields.get(name) ?? []
      // Do not count an undefined in the result as kept if it only repeats an undefined of the program. Any further
      // undefined is a deliberate removal by `onWrite`, and so counts as kept.
      const repeated = Math.min(results.filter(({ isRemoved }) => isRemoved).length, all.length - sightings.length)
      const kept = results.length - repeated
      // Report no loss if the missing fields can be explained by whole objects that a transform or `onWrite` has
      // removed.
      if (kept >= sightings.length || (found?.objects ?? 0) - kept <= objects - sightings.length) continue
      for (const sighting of sightings) {
        const cause = yield* causeOf(sighting)
        if (cause === undefined) continue
        const field = shownPath([...sighting.path, name]).replaceAll(`.${eachElement}`, eachElement)
        dropped.push({ field, cause: sighting.isOtherVariant ? "variant" : cause })
        break
      }
    }
  }
  return dropped
}

const mayHaveUnknownParts = ({ outline, source, stored }: Base): boolean =>
  inputOutlineOf(source.schema) === undefined || unknownsCheckOf(outline)(stored)

const fieldNamesIn = (value: unknown): ReadonlySet<string> =>
  new Set([...objectsIn(value)].flatMap((one) => (isFields(one) ? Object.keys(one) : [])))

/** Returns whether `value` has each field of `other` at the same path. This is a fast check that most writes pass. */
const hasFieldsOf = (value: unknown, other: unknown): boolean => {
  if (isFields(other)) {
    if (!isFields(value)) return false
    for (const name in other) {
      if (other[name] === undefined) continue
      if (!Object.hasOwn(value, name) || !hasFieldsOf(value[name], other[name])) return false
    }
    return true
  }
  if (!isContainer(other)) return true
  if (other instanceof Map) return [...other].every(([key, part]) => hasFieldsOf(partAt(value, key), part))
  const elements = partsOf(value)
  return partsOf(other).every((part, i) => (i < elements.length ? hasFieldsOf(elements[i], part) : !hasParts(part)))
}

type Counts = ReadonlyMap<Leaf, number>

const countsOf = (leaves: ReadonlyArray<Leaf>): Counts => {
  const counts = new Map<Leaf, number>()
  for (const leaf of leaves) counts.set(leaf, (counts.get(leaf) ?? 0) + 1)
  return counts
}

/** One occurrence of an unknown field, in a written object or in the stored object that it replaces. */
interface Sighting {
  readonly path: ReadonlyArray<string>
  readonly name: string
  readonly givenPart: unknown
  readonly storedPart: unknown
  readonly isRemoved: boolean
  readonly isOtherVariant: boolean
  /** The bases of the enclosing objects that a read has returned. */
  readonly carriers: ReadonlyArray<Base>
}

/** The unknown fields at one path. All elements of an array share one path, because a schema may reorder them. */
interface PathSummary {
  objects: number
  readonly fields: Map<string, Array<Sighting>>
}

/** The unknown fields of a value and of the stored value that it replaces, by their paths. */
class Survey {
  readonly summaries = new Map<string, PathSummary>()
  /** The stored objects that have an `id`, by that id. */
  private readonly byId = new Map<string, Array<readonly [Fields, ReadonlyArray<ObjectOption>]>>()

  constructor(outline: Outline, value: unknown, stored: unknown) {
    this.noteIds(outline, stored)
    this.visit(outline, value, stored, [], [])
  }

  private noteIds(outline: Outline, stored: unknown): void {
    if (isOpen(outline)) return
    const id = idOf(stored)
    if (id !== undefined && isFields(stored)) {
      const same = this.byId.get(id) ?? []
      same.push([stored, variantsOf(outline, stored)])
      this.byId.set(id, same)
    }
    for (const [, part, inner] of childrenOf(outline, stored)) if (inner !== undefined) this.noteIds(inner, part)
  }

  /**
   * Finds the stored object with the same schema and `id`, which the program has rebuilt at another position in the
   * row.
   */
  private movedHere(value: Fields, variants: ReadonlyArray<ObjectOption>): Fields | undefined {
    const id = idOf(value)
    const isSameSchema = ({ fields }: ObjectOption) => variants.some((one) => one.fields === fields)
    return id === undefined ? undefined : this.byId.get(id)?.find(([, others]) => others.some(isSameSchema))?.[0]
  }

  private visit(
    outline: Outline,
    value: unknown,
    stored: unknown,
    path: Array<string>,
    outer: ReadonlyArray<Base>
  ): void {
    if (!hasParts(value) || isOpen(outline)) return
    const base = baseOf(value)
    const carriers = base === undefined ? outer : [...outer, base]
    if (isFields(value)) {
      this.visitObject(outline, value, stored, path, carriers)
      return
    }
    const replaced = value instanceof Map ? undefined : replacedElements(outline, value, stored)
    for (const [i, [key, part, inner]] of childrenOf(outline, value).entries()) {
      if (inner === undefined) continue
      if (replaced === undefined) this.visit(inner, part, partAt(stored, key), [...path, eachValue], carriers)
      else this.visit(inner, part, replaced[i], [...path, eachElement], carriers)
    }
  }

  private visitObject(
    outline: Outline,
    value: Fields,
    atPath: unknown,
    path: Array<string>,
    carriers: ReadonlyArray<Base>
  ) {
    const variants = variantsOf(outline, value)
    const isOtherVariant = isFields(atPath) && !variantsOf(outline, atPath).some((one) => variants.includes(one))
    const isReplaced = isFields(atPath) && (path.length === 0 || !(isOtherVariant || haveOtherIds(value, atPath)))
    const stored = isReplaced ? atPath : (this.movedHere(value, variants) ?? {})
    const id = JSON.stringify(path)
    const summary: PathSummary = this.summaries.get(id) ?? { objects: 0, fields: new Map() }
    this.summaries.set(id, summary)
    summary.objects += 1
    for (const [name, , inner] of childrenOf(outline, { ...stored, ...value })) {
      const [givenPart, storedPart] = [partAt(value, name), partAt(stored, name)]
      if (inner !== undefined) {
        const step = variants.some(({ fields }) => fields.has(String(name))) ? String(name) : eachValue
        this.visit(inner, givenPart, storedPart, [...path, step], carriers)
        continue
      }
      const wasThere = Object.hasOwn(value, String(name)) || partAt(baseOf(value)?.stored, name) !== undefined
      const isRemoved = givenPart === undefined && wasThere
      const sightings = summary.fields.get(String(name)) ?? []
      sightings.push({ carriers, givenPart, isOtherVariant, isRemoved, name: String(name), path, storedPart })
      summary.fields.set(String(name), sightings)
    }
  }
}

/**
 * Returns the stored element that each given element replaces. Unless their ids differ, a new element that replaces a
 * removed element cannot be distinguished from a changed element. So unmatched elements are paired too, preferably with
 * stored elements that have unknown fields.
 */
const replacedElements = (outline: Outline, value: unknown, stored: unknown): Array<unknown> => {
  const [given, earlier] = [partsOf(value), isContainer(stored) ? partsOf(stored) : []]
  const element = earlier.length === 0 ? undefined : childrenOf(outline, value).at(-1)?.[2]
  if (element === undefined) return []
  const marksOf = (one: unknown) => unknownsIn(element, one)
  const clueOf = (keysOf: Clue["keysOf"]): Clue => ({ keysOf, proves: false })
  const tupleLength = Math.max(0, ...outline().map((one) => (one.type === "array" ? one.first.length : 0)))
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
    unlessAdded(byLeaves.keysOf),
    unlessAdded((one) => (!storedOnes.has(one) || marksOf(one).length > 0 ? ["any"] : []))
  ])
  return [
    ...given.slice(0, tupleLength).map((_, i) => earlier[i]),
    ...matches.map((match) => match && theirs[match.index])
  ]
}
