/**
 * Applies the fields of a `patch`. The schema treats these fields as new input, unless they hold objects that a read
 * has returned. The other fields of the row are kept, as in an `update`.
 */
import { shown } from "@reefkv/format/internal"
import { CollectionError, type CollectionErrorDetails, errorIn } from "../errors/errors.ts"
import { carriesBases, type Source, takenCopyOf } from "./bases.ts"
import { isEqual } from "./compare.ts"
import { inputOutlineOf } from "./inputOutlineOf.ts"
import { objectsIn, partAt } from "./leaves.ts"
import { fieldIn, hasTransform, isOpen, type Outline, variantsOf } from "./Outline.ts"
import { isUnchecked, type Schema } from "./parts.ts"
import { transformsOf } from "./quickChecks.ts"
import { type OnUnknowns, rewritten } from "./rewritten.ts"
import { outputOf } from "./runs.ts"
import { repeatsStored } from "./selfChanging/transformedOnce.ts"
import { run, type Steps } from "./steps.ts"
import { inDoubt } from "./validated.ts"
import { type Fields, isFields } from "./withDefaults.ts"

/** Validates the fields of a patch as far as that is possible without a row, and returns a copy. */
export const checkedPatch = (schema: Schema, fields: unknown, details: CollectionErrorDetails): Fields => {
  if (!isFields(fields)) {
    throw errorIn(details.collection, `patch needs a plain object with the new fields, got ${shown(fields)}`)
  }
  const own = copyOfFields(fields)
  // Refuse undefined, so that a variable that was never set neither erases a field nor is silently ignored.
  const unset = Object.keys(own).find((name) => own[name] === undefined)
  if (unset !== undefined) {
    throw inDoubt(
      [unset],
      "is undefined in the patch. Leave it out to keep the field, or remove the field with update",
      details
    )
  }
  checkKnown(outlineOfFields(schema), {}, own, details)
  return own
}

/**
 * Returns the patched value. `fields` must be a result of `checkedPatch`. Returns a promise only if the schema is
 * asynchronous.
 */
export const patched = (
  source: Source,
  stored: unknown,
  fields: Fields,
  details: CollectionErrorDetails,
  onUnknowns?: OnUnknowns
): unknown => {
  if (!isFields(stored))
    throw new CollectionError("invalid-value", "patch needs a row that is an object; use update", details)
  return isUnchecked(source.schema)
    ? { ...stored, ...copyOfFields(fields) }
    : run(throughSchema(source, stored, fields, details, onUnknowns))
}

function* throughSchema(
  source: Source,
  stored: Fields,
  fields: Fields,
  details: CollectionErrorDetails,
  onUnknowns: OnUnknowns | undefined
): Steps<unknown> {
  const { schema } = source
  const outline = outlineOfFields(schema)
  const row = { ...stored, ...fields }
  checkKnown(outline, row, fields, details)
  const names = Object.keys(fields)
  const fresh = names.filter((name) => !carriesBases(fields[name]))
  const alone = outline === undefined ? new Map<string, Outline>() : leftAlone(outline, stored, fields)
  const write = (skipsOthers: boolean) =>
    rewritten(
      source,
      stored,
      row,
      { isPut: false, fresh, onUnknowns, passed: skipsOthers ? new Set(alone.keys()) : undefined },
      details
    )
  // A variant of the schema that skips the unpatched fields is slow to build. It is used only if a function of the
  // whole row would otherwise get a field that is transformed twice, or after the ordinary schema has refused the row.
  const mustSkip = outline !== undefined && hasTransform(outline) && [...alone.values()].some(isTransformed)
  let value: unknown
  try {
    value = yield* write(mustSkip)
  } catch (error) {
    if (mustSkip || alone.size === 0) throw error
    value = yield* write(true)
  }
  // Check the output for stripped fields. For an untagged union, or an unsupported library, only the output shows which
  // fields the schema knows.
  const isStripped = (name: string) => isFields(value) && !Object.hasOwn(value, name) && !mayConsume(outline, row)
  for (const name of names) if (isStripped(name)) throw unknownField(name, details)
  const changed = fresh.filter((name) => mayBeCopy(name, stored, fields) && repeatsStored(name, stored, fields, value))
  // Run the schema on the stored row. If it leaves the field unchanged there, the field's change results from the
  // patch, as with a computed total, and is accepted.
  const again = changed.length > 0 ? yield* outputOf(schema, stored) : undefined
  const copied = changed.find((name) => !isEqual(partAt(again, name), stored[name]))
  if (copied === undefined) return value
  throw inDoubt(
    [copied],
    "may be copied from the stored row, and the schema would change it. To keep it, use update. If it is new input, use put with { fresh: true }",
    details
  )
}

const isTransformed = (field: Outline): boolean => transformsOf(field) !== "none"

/**
 * Returns the stored fields that the patch does not touch, and that the schema can therefore skip. In a union, fields
 * without a transform are not skipped, because the union needs them to choose a member.
 */
const leftAlone = (outline: Outline, stored: Fields, fields: Fields): Map<string, Outline> => {
  const variants = variantsOf(outline, { ...stored, ...fields })
  const alone = new Map<string, Outline>()
  for (const name of variants[0] === variantsOf(outline, stored)[0] ? Object.keys(stored) : []) {
    const field = Object.hasOwn(fields, name) ? undefined : fieldIn(variants, name)
    if (field !== undefined && (outline().length === 1 || isTransformed(field))) alone.set(name, field)
  }
  return alone
}

const mayConsume = (outline: Outline | undefined, row: Fields): boolean =>
  outline !== undefined && (hasTransform(outline) || variantsOf(outline, row).length === 1)

/**
 * Returns whether a patched field may be a spread copy of stored data. A spread copy carries no base, so the only sign
 * is its size: the patch repeats the whole row, or the field contains an object with several fields.
 */
const mayBeCopy = (name: string, stored: Fields, fields: Fields): boolean => {
  const hasSeveral = (one: unknown): boolean => isFields(one) && Object.keys(one).length > 1
  // One missing field is allowed, because a program may remove the row's id from the copy.
  const isWholeRow = hasSeveral(fields) && Object.keys(stored).filter((one) => !Object.hasOwn(fields, one)).length <= 1
  return isWholeRow || [...objectsIn(fields[name])].some(hasSeveral)
}

const copyOfFields = (fields: Fields): Fields => takenCopyOf({ ...fields }) ?? fields

const outlineOfFields = (schema: Schema): Outline | undefined => {
  const outline = inputOutlineOf(schema)
  return outline === undefined || isOpen(outline) ? undefined : outline
}

/**
 * Throws if the patch has a field that the schema does not know. `row` selects the member of a discriminated union. A
 * row that fits no member is left for the schema to refuse.
 */
const checkKnown = (
  outline: Outline | undefined,
  row: Fields,
  fields: Fields,
  details: CollectionErrorDetails
): void => {
  const variants = outline === undefined ? [] : variantsOf(outline, row)
  const name = Object.keys(fields).find((one) => variants.length > 0 && fieldIn(variants, one) === undefined)
  if (name !== undefined) throw unknownField(name, details)
}

const unknownField = (name: string, details: CollectionErrorDetails): CollectionError =>
  inDoubt(
    [name],
    "is in the patch, but the schema has no such field in this row. To replace the row, use update or put",
    details
  )
