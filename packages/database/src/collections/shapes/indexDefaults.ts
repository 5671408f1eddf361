/** The fields whose gaps a definition needs listed, and what that adds to the shape; see gaps.ts in `@reefkv/format`. */

import {
  type ConstantDefault,
  copyOf,
  type DefaultedField,
  eachElement,
  pathOf,
  stepsOf,
  valuesAt
} from "@reefkv/format/internal"
import { isEqual, orElse } from "../../schemas/compare.ts"
import { hasNearTime } from "../../schemas/generated.ts"
import type { Schema } from "../../schemas/parts.ts"
import { eachValue, isOnPath, type ValueSource, valueSourcesOf } from "../../schemas/valueSources.ts"
import { fieldsOf } from "../definitions/indexEntries.ts"
import { type StoredShape, writtenVersionOf } from "./storedShape.ts"
import type { FieldDefault } from "./Target.ts"

/** A default that tosses a coin looks constant in so many calls once in 65,536 times. */
const callsMax = 16

interface Tried extends ValueSource {
  readonly value?: unknown
  readonly isGenerated?: boolean
}

/** The values of the field, or undefined if the row has another structure than its path. */
export const valuesOf = (row: unknown, field: string): ReadonlyArray<unknown> | undefined =>
  orElse(() => valuesAt(row, field, stepsOf(field)), undefined)

/** The values that a default gives the field. */
export const valuesFrom = ({ steps, value }: ConstantDefault, field: string): ReadonlyArray<unknown> =>
  valuesOf(
    steps.reduceRight((inner, step) => (step === eachElement ? [inner] : { [step]: inner }), value),
    field
  ) ?? []

/** Those of the indexed fields that a read can fill, and all fields with a generated default. */
export const fieldDefaultsOf = async (
  schema: Schema,
  indexed: ReadonlyArray<string>
): Promise<ReadonlyArray<FieldDefault>> => {
  const all: Array<Tried> = []
  const fields = new Set(indexed)
  for (const source of valueSourcesOf(schema)) {
    const { make, steps } = source
    if (make === undefined) all.push(source)
    const value = await make?.()
    if (make === undefined || value === undefined || value === null) continue
    let isGenerated = false
    for (let i = 0; i < callsMax && !isGenerated; i++) isGenerated = !isEqual(value, await make())
    all.push({ ...source, value: orElse(() => copyOf(value), undefined), isGenerated })
    const field = pathOf(steps, steps.length)
    const mayChange = isGenerated || hasNearTime(value)
    if (mayChange && !steps.includes(eachValue) && isEqual(stepsOf(field), steps)) fields.add(field)
  }
  return [...fields].flatMap((field) => defaultOf(field, all) ?? [])
}

const defaultOf = (field: string, all: ReadonlyArray<Tried>): FieldDefault | undefined => {
  const path = stepsOf(field) ?? [field]
  const found = all.filter((source) => {
    const { isConditional, isGenerated, make, steps, value } = source
    if (!isOnPath(source, path) && !isEqual(steps, [field])) return false
    // A read keeps what is stored, so only the transform of a parent can add the field.
    if (make === undefined) return steps.length < path.length
    return isGenerated || isConditional || valuesFrom({ steps, value }, field).length > 0
  })
  if (found.length === 0) return undefined
  // The names leave out those of the fields, so that they stay valid after a renaming.
  const names = found.map(({ make, steps }) => `${make === undefined ? "transform" : "default"} ${steps.length}`)
  const sources = names.map((name, i) => `${name}.${names.slice(0, i).filter((one) => one === name).length}`)
  const without = { field, sources, constants: [] }
  if (found.some(({ isGenerated }) => isGenerated)) return { ...without, kind: "generated" }
  if (found.some(({ value }) => hasNearTime(value))) return { ...without, kind: "timed" }
  if (found.every(({ make }) => make === undefined)) return { ...without, kind: "transformed" }
  if (found.some(({ isConditional, make }) => isConditional || make === undefined))
    return { ...without, kind: "conditional" }
  return { field, sources, kind: "constant", constants: found.map(({ steps, value }) => ({ steps, value })) }
}

export const defaultedIn = ({ defaulted }: StoredShape, field: string): DefaultedField | undefined =>
  defaulted?.find((one) => one.field === field)

type Sources = Pick<DefaultedField, "sources">

export const covers = (one: Sources, other: Sources): boolean =>
  other.sources.every((source) => one.sources.includes(source))

/** Whether each row that lacks the field is listed, if the definition could give it a value. */
export const isListedIn = (shape: StoredShape, own: FieldDefault): boolean => {
  const stored = defaultedIn(shape, own.field)
  return stored?.isListed === true && covers(stored, own)
}

/** An index that an older package has filled with the default stays in use while its gaps are listed for the first time. */
export const isSearchableIn = (shape: StoredShape, own: FieldDefault): boolean => {
  const stored = defaultedIn(shape, own.field)
  if (stored === undefined) return shape.listsGaps !== true
  return covers(stored, own) && (stored.isListed || !stored.isLate)
}

/** Whether a program without the default may run an older package, which lists no gaps. */
export const mayHaveUnlisted = (shape: StoredShape, { field, kind }: FieldDefault): boolean => {
  const stored = defaultedIn(shape, field)
  return shape.listsGaps !== true && stored?.isLate === true && (kind !== "transformed" || stored.isComputed)
}

export const needsSchema = ({ kind }: FieldDefault): boolean => kind === "conditional" || kind === "transformed"

export const firstDefaulted = (own: FieldDefault, version: number): DefaultedField => {
  const { constants, field, sources } = own
  return { field, sources, isListed: true, isLate: false, version, constants, isComputed: needsSchema(own) }
}

/** The shape's `defaulted` with these fields, or undefined if it has them. */
export const defaultedWith = (
  shape: StoredShape,
  due: ReadonlyArray<FieldDefault>
): ReadonlyArray<DefaultedField> | undefined => {
  const version = writtenVersionOf(shape)
  const changed = due.flatMap((own) => {
    const stored = defaultedIn(shape, own.field)
    if (stored !== undefined && covers(stored, own)) {
      return stored.version === version ? [] : { ...stored, version, constants: own.constants }
    }
    const wasFilled = shape.fresh.some(({ field, hasDefault }) => hasDefault && fieldsOf(field).includes(own.field))
    const isLate = stored !== undefined || shape.listsGaps === true || !wasFilled
    const sources = [...new Set([...(stored?.sources ?? []), ...own.sources])]
    return {
      ...firstDefaulted(own, version),
      sources,
      isListed: false,
      isLate,
      isComputed: stored?.isComputed === true
    }
  })
  if (changed.length === 0) return undefined
  return [...(shape.defaulted ?? []).filter(({ field }) => !changed.some((one) => one.field === field)), ...changed]
}
