/**
 * The parts of a stored value that another version of the program has written, and that this schema does not know: further fields, and
 * values such as a new member of an enum. A write keeps them from the schema, which would remove or refuse them, and puts them back into
 * its output. A field is left out for that, and a value is replaced by a sample that the schema takes.
 */

import { copyOf, shown } from "@reefkv/format"
import { contentOf, isEqual } from "./compare.ts"
import {
  type Container,
  elementOf,
  hasParts,
  isContainer,
  knownVariantsOf,
  marksOf,
  objectsIn,
  partsOf,
  withElements
} from "./leaves.ts"
import { haveOtherIds, idOf, matchElements, matchOutputs } from "./matchElements.ts"
import { fieldIn, isForeign, isMade, isOpen, type Outline, sampleOf } from "./Outline.ts"
import type { Path } from "./validated.ts"
import { type Fields, isFields } from "./withDefaults.ts"

/** The value without the fields that the outline lacks, also those that the schema would pass on. */
export const knownPartOf = (outline: Outline, value: unknown): unknown => {
  if (isContainer(value)) {
    return withElements(
      value,
      Array.from(value.values(), (one, i) => knownPartOf(elementOf(outline, value, i), one))
    )
  }
  const variants = knownVariantsOf(outline, value)
  if (variants === undefined) return value
  return Object.fromEntries(
    Object.entries(value as Fields).flatMap(([name, part]) => {
      const field = fieldIn(variants, name)
      return field === undefined ? [] : [[name, knownPartOf(field, part)]]
    })
  )
}

/** A value of the program can have a cycle. Stored values are not as deep as this. */
const depthMax = 300

/** What `split` makes of a value. */
interface Split {
  /** For the schema. */
  readonly input: unknown
  /** Adds the unknown parts to what the schema has made of `input`. */
  readonly restore: (output: unknown) => unknown
}

const asItIs = (input: unknown): Split => ({ input, restore: (output) => output })

/** One call of `split`. */
export interface Splitting {
  /** Chooses the samples. Without it, unknown values stay in the input. */
  readonly attempt: number | undefined
  /** An object also gets the unknown fields that the program has left out. */
  readonly inherits: boolean
  /** The outline does not show where the schema transforms. */
  readonly isOpaque: boolean
  readonly onKept: (path: Path) => void
  readonly onDoubt: (path: Path, problem: string) => void
}

/** A part of the given value, with the stored part that it was made from. */
interface Place {
  readonly outline: Outline
  readonly given: unknown
  readonly stored: unknown
  readonly path: Path
  /** The path of the object, this one or one around it, that may be a new one instead. */
  readonly doubt: Path | undefined
  /** A key identifies the part: it is the row, or an entry of a record or a map. */
  readonly hasKey: boolean
  /** A transform gets an object around the part. */
  readonly isMade: boolean
}

interface Walk extends Splitting {
  /** How often each unknown field with each content was kept, and a place where it was not stored before. */
  readonly kept: Map<string, { count: number; readonly stored: number; gained?: Path }>
}

const idName = /^_?(id|ID|uuid)$|[a-z](Id|ID)$|_id$/

/** An object whose text or reference has changed may stand for something else, such as another owner. */
const mayBeReplaced = (given: Fields, stored: Fields): boolean =>
  (idOf(given) === undefined || idOf(stored) === undefined) &&
  Object.entries(given).some(
    ([name, part]) =>
      (typeof part === "string" || idName.test(name)) && stored[name] !== undefined && !isEqual(part, stored[name])
  )

export class Unknowns {
  /** How often each content of an unknown field is stored, by the name of the field. */
  readonly fields = new Map<string, Map<string, number>>()
  private objects: Map<string, unknown> | undefined
  private readonly values = new Set<string>()
  /** The stored object of each object in the copy that the program changes. */
  private readonly originals = new Map<unknown, unknown>()
  readonly outline: Outline
  readonly stored: unknown

  constructor(outline: Outline, stored: unknown) {
    this.outline = outline
    this.stored = stored
    this.collect(outline, stored)
  }

  get isEmpty(): boolean {
    return this.fields.size === 0 && !this.hasValues
  }

  get hasValues(): boolean {
    return this.values.size > 0
  }

  /** A copy of the stored value whose objects are recognised wherever the program moves them. */
  copy(): unknown {
    const copy = copyOf(this.stored)
    const note = (part: unknown, original: unknown): void => {
      if (!hasParts(part)) return
      this.originals.set(part, original)
      const originals = partsOf(original)
      for (const [i, one] of partsOf(part).entries()) note(one, originals[i])
    }
    note(copy, this.stored)
    return copy
  }

  /** Splits a value that the program has made from the stored one. */
  split(given: unknown, splitting: Splitting): Split {
    const { outline, stored } = this
    const walk: Walk = { ...splitting, kept: new Map() }
    const split = this.splitPart(walk, {
      outline,
      given,
      stored,
      path: [],
      doubt: undefined,
      hasKey: true,
      isMade: walk.isOpaque
    })
    for (const { count, gained, stored } of walk.kept.values()) {
      if (gained === undefined || count <= stored) continue
      walk.onDoubt(
        gained,
        "is unknown to the schema, and may be new input or copied from another object of the row. Give this object only the fields that the schema knows"
      )
    }
    return split
  }

  /** The stored object that equals this one, at any place in the row. */
  private equalOf(given: unknown): unknown {
    this.objects ??= new Map(Array.from(objectsIn(this.stored), (one) => [contentOf(one), one]))
    return this.objects.get(contentOf(given))
  }

  private collect(outline: Outline, value: unknown): void {
    if (isForeign(outline, value)) this.values.add(contentOf(value))
    else if (isContainer(value)) {
      if (isOpen(outline)) return
      let i = 0
      for (const element of value.values()) this.collect(elementOf(outline, value, i++), element)
    } else {
      const variants = knownVariantsOf(outline, value)
      if (variants === undefined) return
      for (const [name, part] of Object.entries(value as Fields)) {
        const field = fieldIn(variants, name)
        if (field !== undefined) this.collect(field, part)
        else {
          const [counts, content] = [this.fields.get(name) ?? new Map<string, number>(), contentOf(part)]
          this.fields.set(name, counts.set(content, (counts.get(content) ?? 0) + 1))
        }
      }
    }
  }

  private splitPart(walk: Walk, at: Place): Split {
    const { given, outline, path } = at
    if (path.length > depthMax || isOpen(outline)) return asItIs(given)
    const original = this.originals.get(given)
    const place = {
      ...at,
      isMade: at.isMade || isMade(outline),
      ...(original !== undefined && { stored: original, doubt: undefined, hasKey: true })
    }
    if (isForeign(outline, given)) {
      if (walk.attempt === undefined || !isEqual(given, place.stored)) return asItIs(given)
      walk.onKept(path)
      return { input: sampleOf(outline, walk.attempt), restore: () => place.stored }
    }
    if (isContainer(given)) return this.splitElements(walk, place, given)
    return isFields(given) ? this.splitFields(walk, place, given) : asItIs(given)
  }

  private splitFields(walk: Walk, place: Place, given: Fields): Split {
    const { hasKey, outline, path, stored } = place
    const variants = knownVariantsOf(outline, given)
    if (variants === undefined) return asItIs(given)

    // After a change to another variant of a union, the further fields of the old one have no meaning.
    const storedVariants = knownVariantsOf(outline, stored) ?? []
    const isOtherVariant = storedVariants.length > 0 && !storedVariants.some((one) => variants.includes(one))
    const isOther = path.length > 0 && !this.originals.has(given) && haveOtherIds(given, stored)
    const before = isFields(stored) && !isOther ? stored : {}
    const doubt = place.doubt ?? (!hasKey && mayBeReplaced(given, before) ? path : undefined)
    const isUnknown = (name: string) => this.fields.has(name) && fieldIn(variants, name) === undefined
    const isSameVariant = storedVariants.length > 0 && !isOtherVariant
    const inherited = new Set(walk.inherits && isSameVariant ? Object.keys(before).filter(isUnknown) : [])
    const isLoose = variants.some((variant) => variant.isLoose === true)
    const kept = new Map<string, unknown>()
    const parts = new Map<string, Split>()
    for (const [name, part] of Object.entries(given)) {
      const field = fieldIn(variants, name)
      if (field !== undefined) {
        const hasKey = !variants.some(({ fields }) => fields.has(name))
        const inner = { outline: field, given: part, stored: before[name], path: [...path, name], doubt, hasKey }
        parts.set(name, this.splitPart(walk, { ...place, ...inner }))
        continue
      }
      // Leaving a field out can be ignorance, but setting it to undefined cannot.
      const isRemoved = part === undefined && isUnknown(name)
      // A value that was never stored is input like any other, so no write gets past the schema.
      const isCarried = !isLoose && this.fields.get(name)?.has(contentOf(part)) === true
      if (isRemoved || isCarried || isLoose) inherited.delete(name)
      else if (
        !walk.inherits &&
        isSameVariant &&
        doubt === undefined &&
        isUnknown(name) &&
        before[name] !== undefined
      ) {
        walk.onDoubt(
          [...path, name],
          "is unknown to the schema, and differs from the value that was read. Pass it on unchanged, or set it to undefined to remove it"
        )
      }
      if (!isRemoved && !isCarried) parts.set(name, asItIs(part))
      else if (!isRemoved && !isOtherVariant) kept.set(name, copyOf(part))
    }
    for (const name of inherited) {
      kept.set(name, before[name])
      if (doubt === undefined) continue
      walk.onDoubt(
        doubt,
        `may be a new object, or a stored one that has the unknown field ${shown(name)}. To change the stored object, spread it or keep its id. To replace it, remove it in an earlier update, or set that field to undefined`
      )
    }
    for (const [name, part] of kept) {
      walk.onKept([...path, name])
      const content = contentOf(part)
      const key = `${name}\0${content}`
      const use = walk.kept.get(key) ?? { count: 0, stored: this.fields.get(name)?.get(content) ?? 0 }
      walk.kept.set(key, use)
      use.count += 1
      if (!isEqual(part, before[name]) && this.equalOf(given) === undefined) use.gained = [...path, name]
    }
    return {
      input: Object.fromEntries(Array.from(parts, ([name, { input }]) => [name, input])),
      restore: (output) => {
        if (!isFields(output)) return output
        const own = Object.entries(output).map(([name, part]) => [
          name,
          (parts.get(name) ?? asItIs(part)).restore(part)
        ])
        const absent = [...parts].flatMap(([name, { input, restore }]) =>
          input === undefined && !Object.hasOwn(output, name) ? [[name, restore(undefined)] as const] : []
        )
        const added = [...kept, ...absent.filter(([, part]) => part !== undefined)]
        return Object.fromEntries([...own, ...added.filter(([name]) => !Object.hasOwn(output, name))])
      }
    }
  }

  private splitElements(walk: Walk, place: Place, given: Container): Split {
    const { outline, stored } = place
    const [elements, before] = [partsOf(given), isContainer(stored) ? partsOf(stored) : []]
    const keys = given instanceof Map ? [...given.keys()] : undefined
    const tupleLength = Math.max(0, ...outline().map((one) => (one.type === "array" ? one.first.length : 0)))
    const matches =
      keys !== undefined
        ? []
        : matchElements(elements, before, {
            originalOf: (one) => this.originals.get(one),
            marksOf: (one, i) => marksOf(elementOf(outline, given, i), one),
            knownOf: (one, i) => knownPartOf(elementOf(outline, given, i), one)
          })
    let hasKept = false
    const onKept = (path: Path): void => {
      hasKept = true
      walk.onKept(path)
    }
    const inner = { ...walk, onKept }
    const parts = elements.map((one, i) => {
      const path = [...place.path, keys === undefined ? i : keys[i]]
      const at = { ...place, outline: elementOf(outline, given, i), given: one, path, hasKey: true }
      if (keys !== undefined) {
        return this.splitPart(inner, { ...at, stored: stored instanceof Map ? stored.get(keys[i]) : undefined })
      }
      const match = matches[i]
      if (match?.isCertain === true) return this.splitPart(inner, { ...at, stored: before[match.place] })
      // A position in a tuple is like the name of a field.
      if (i < tupleLength) return this.splitPart(inner, { ...at, stored: before[i], hasKey: false })
      return this.splitPart(inner, { ...at, stored: match && before[match.place], doubt: place.doubt ?? path })
    })
    const inputs = parts.map(({ input }) => input)
    return {
      input: withElements(given, inputs),
      restore: (output) => {
        if (!hasKept || !isContainer(output)) return output
        const outputs = [...output.values()]
        if (given instanceof Set && new Set(inputs).size < inputs.length) {
          // A sample has equalled a real element, so the schema has seen one for both.
          const distinct = [...new Set(inputs)]
          return new Set(parts.map(({ input, restore }) => restore(outputs[distinct.indexOf(input)])))
        }
        if (!place.isMade)
          return withElements(
            output,
            outputs.map((one, i) => parts[i]?.restore(one))
          )
        const restored = matchOutputs(outputs, inputs).map((match, i) => {
          if (match?.isCertain === true) return parts[match.place]?.restore(outputs[i])
          walk.onDoubt(
            [...place.path, i],
            "cannot be told from the other elements after the schema's transform, so their unknown fields could be mixed up. Give the elements an id that the transform keeps"
          )
          return outputs[i]
        })
        return withElements(output, restored)
      }
    }
  }
}
