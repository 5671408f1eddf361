/**
 * Finds the fields of a definition whose gaps must be listed, and records these fields in the shape. A gap is a row
 * that lacks a field for which a read supplies a default. See format/gaps.ts.
 */

import type { ConstantDefault, DefaultedField } from "../../format/gaps.ts"
import { eachElement, pathOf, stepsOf, valuesAt } from "../../format/indexPaths.ts"
import { copyOf } from "../../format/values.ts"
import { knownTreeOf, treeOf } from "../../schemas/libraries/treeOf.ts"
import { parentFieldsOf, type WithReferences } from "../../schemas/migrations/withStoredParents.ts"
import { elementIn, fieldIn, hasTransform } from "../../schemas/structure/inputs.ts"
import { requiresInput } from "../../schemas/structure/requiredInput.ts"
import { eachValue, isOnPath, type ValueSource, valueSourcesOf } from "../../schemas/structure/valueSources.ts"
import type { Schema } from "../../schemas/tree/Schema.ts"
import { sampleOfDefault } from "../../schemas/validation/generated.ts"
import { isEqual, orElse } from "../../schemas/values/compare.ts"
import { fieldsOf } from "../definitions/indexEntries.ts"
import { type StoredShape, writtenVersionOf } from "./storedShape.ts"
import type { FieldDefault } from "./Target.ts"

interface Tried extends ValueSource {
  readonly value?: unknown
  readonly isGenerated?: boolean
  readonly isTimed?: boolean
}

/** Returns the values of the field or path in the row, or undefined if the row's structure does not fit the path. */
export const valuesOf = (row: unknown, field: string): ReadonlyArray<unknown> | undefined =>
  orElse(() => valuesAt(row, field, stepsOf(field)), undefined)

/** The values that a default gives the field. */
export const valuesFrom = ({ steps, value }: ConstantDefault, field: string): ReadonlyArray<unknown> =>
  valuesOf(
    steps.reduceRight((inner, step) => (step === eachElement ? [inner] : { [step]: inner }), value),
    field
  ) ?? []

/** Returns the defaults of the indexed fields that a read can fill in, and of all fields with a generated default. */
export const fieldDefaultsOf = async (
  schema: Schema,
  indexed: ReadonlyArray<string>
): Promise<ReadonlyArray<FieldDefault>> => {
  const all: Array<Tried> = []
  const fields = new Set(indexed)
  for (const source of valueSourcesOf(schema)) {
    const { make, steps } = source
    if (make === undefined) all.push(source)
    const { kind, value } = await sampleOfDefault(source)
    if (value === undefined || value === null) continue
    all.push({
      ...source,
      value: orElse(() => copyOf(value), undefined),
      isGenerated: kind === "random",
      isTimed: kind === "clock"
    })
    const field = pathOf(steps, steps.length)
    if (kind !== "constant" && !steps.includes(eachValue) && isEqual(stepsOf(field), steps)) fields.add(field)
  }
  return [...fields].flatMap((field) => defaultOf(field, all) ?? [])
}

const defaultOf = (field: string, all: ReadonlyArray<Tried>): FieldDefault | undefined => {
  const path = stepsOf(field) ?? [field]
  const found = all.filter((source) => {
    const { isConditional, isGenerated, make, steps, value } = source
    if (!isOnPath(source, path) && !isEqual(steps, [field])) return false
    // A read keeps stored values as they are, so a transform can add the field only if it applies to an enclosing
    // object.
    if (make === undefined) return steps.length < path.length
    return isGenerated || isConditional || valuesFrom({ steps, value }, field).length > 0
  })
  if (found.length === 0) return undefined
  // Name each source by its kind and depth, and not by field names, so that the names stay valid after a field is
  // renamed.
  const names = found.map(({ make, steps }) => `${make === undefined ? "transform" : "default"} ${steps.length}`)
  const sources = names.map((name, i) => `${name}.${names.slice(0, i).filter((one) => one === name).length}`)
  const without = { field, sources, constants: [], isDefault: found.some(({ isDefault }) => isDefault) }
  if (found.some(({ isGenerated }) => isGenerated)) return { ...without, kind: "generated" }
  if (found.some(({ isTimed }) => isTimed)) return { ...without, kind: "timed" }
  if (found.every(({ make }) => make === undefined)) return { ...without, kind: "transformed" }
  if (found.some(({ isConditional, make }) => isConditional || make === undefined))
    return { ...without, kind: "conditional" }
  return { ...without, kind: "constant", constants: found.map(({ steps, value }) => ({ steps, value })) }
}

/** Returns whether only transforms could supply the field of a reference, which withStoredParents.ts prevents. */
export const isWithheld = (definition: WithReferences, { field, isDefault }: FieldDefault): boolean =>
  !isDefault && parentFieldsOf(definition).includes(field)

/**
 * Returns whether the schema rejects a row without the field before a transform could supply it, so that a search can
 * ignore its gaps. The shape still records such a field, because searches of release 0.12 read all rows otherwise.
 */
export const isRequiredInput = (schema: Schema, { field, kind }: FieldDefault): boolean =>
  kind === "transformed" && requiresInput(treeOf(schema), stepsOf(field) ?? [field])

export const defaultedIn = ({ defaulted }: StoredShape, field: string): DefaultedField | undefined =>
  defaulted?.find((one) => one.field === field)

type Sources = Pick<DefaultedField, "sources">

export const covers = (one: Sources, other: Sources): boolean =>
  other.sources.every((source) => one.sources.includes(source))

/**
 * Returns whether the gap list is complete for this default: each row that lacks the field, and could get a value from
 * the definition, is listed.
 */
export const isListedIn = (shape: StoredShape, own: FieldDefault): boolean => {
  const stored = defaultedIn(shape, own.field)
  return stored?.isListed === true && covers(stored, own)
}

/**
 * Returns whether an index on this defaulted field can be searched. An index that an older ReefKV release has filled
 * with the default stays in use while its gaps are listed for the first time.
 */
export const isSearchableIn = (shape: StoredShape, own: FieldDefault): boolean => {
  const stored = defaultedIn(shape, own.field)
  if (stored === undefined) return shape.listsGaps !== true
  return covers(stored, own) && (stored.isListed || !stored.isLate)
}

/**
 * Returns whether the field may have unlisted gaps, because a program without the default may be running an older
 * ReefKV release, which lists no gaps.
 */
export const mayHaveUnlisted = (shape: StoredShape, { field, kind }: FieldDefault): boolean => {
  const stored = defaultedIn(shape, field)
  return shape.listsGaps !== true && stored?.isLate === true && (kind !== "transformed" || stored.isComputed)
}

export const needsSchema = ({ kind }: FieldDefault): boolean => kind === "conditional" || kind === "transformed"

export const firstDefaulted = (own: FieldDefault, version: number): DefaultedField => {
  const { constants, field, sources } = own
  return { field, sources, isListed: true, isLate: false, version, constants, isComputed: needsSchema(own) }
}

/** Returns the shape's `defaulted` extended by these defaults, or undefined if it already covers them. */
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

/** Returns whether a transform may compute the field for new rows, although old rows lack it. */
export const mayBeComputed = (schema: Schema, field: string): boolean => {
  let node = knownTreeOf(schema)
  for (const step of stepsOf(field) ?? [field]) {
    if (node === undefined || hasTransform(node)) return node !== undefined
    const objects = node.inputs.filter((option) => option.type === "object")
    node = step === eachElement ? elementIn(node, "array") : fieldIn(objects, step)
  }
  return false
}
