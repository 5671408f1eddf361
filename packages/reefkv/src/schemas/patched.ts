/** Applies the fields of a `patch`. They are new input, unless they hold objects of a read. The rest is passed on as by an `update`. */
import { shown } from "@reefkv/format"
import { CollectionError, type CollectionErrorDetails, errorIn } from "../common/errors.ts"
import { isEqual } from "./compare.ts"
import { inputOutlineOf } from "./inputOutlineOf.ts"
import { leavesOf, objectsIn } from "./leaves.ts"
import { fieldIn, isOpen, type Outline, variantsOf } from "./Outline.ts"
import { copyWithStamps, hasStamps } from "./origins.ts"
import { isUnchecked, type Schema } from "./parts.ts"
import { outputOf, rewritten } from "./rewritten.ts"
import { run, type Steps } from "./steps.ts"
import { inDoubt } from "./validated.ts"
import { type Fields, isFields } from "./withDefaults.ts"

/** Returns a copy. It throws for the fields that fit no row. */
export const checkedPatch = (schema: Schema, fields: unknown, details: CollectionErrorDetails): Fields => {
  if (!isFields(fields)) {
    throw errorIn(details.collection, `patch needs a plain object with the new fields, this is ${shown(fields)}`)
  }
  const own = copyOfFields(fields)
  // A variable that was never set must neither erase a field nor be ignored.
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

/** `fields` is a result of `checkedPatch`. Returns a promise only if the schema is asynchronous. */
export const patched = (schema: Schema, stored: unknown, fields: Fields, details: CollectionErrorDetails): unknown => {
  if (!isFields(stored))
    throw new CollectionError("invalid-value", "patch needs a row that is an object; use update", details)
  // A transform may change its input in place, and the fields are needed again after a conflict.
  const own = copyOfFields(fields)
  return isUnchecked(schema) ? { ...stored, ...own } : run(throughSchema(schema, stored, own, details))
}

function* throughSchema(
  schema: Schema,
  stored: Fields,
  fields: Fields,
  details: CollectionErrorDetails
): Steps<unknown> {
  const outline = outlineOfFields(schema)
  checkKnown(outline, { ...stored, ...fields }, fields, details)
  const names = Object.keys(fields)
  const fresh = names.filter((name) => !hasStamps(fields[name]))
  const { value } = yield* rewritten(schema, stored, (row: Fields) => ({ ...row, ...fields }), true, details, fresh)
  // Of other schemas only the output shows which fields they know.
  const stripped =
    outline === undefined && isFields(value) ? names.find((name) => !Object.hasOwn(value, name)) : undefined
  if (stripped !== undefined) throw unknownField(stripped, details)
  const changed = isFields(value) ? fresh.filter((name) => isChangedCopy(name, stored, fields, value)) : []
  // If the schema leaves the stored field as it is, the change follows from the patch, as a computed total does.
  const again = changed.length > 0 ? yield* outputOf(schema, stored) : undefined
  const copied = changed.find((name) => !(isFields(again) && isEqual(again[name], stored[name])))
  if (copied === undefined) return value
  throw inDoubt(
    [copied],
    "may be copied from the stored row, and the schema would change it. To keep it, use update. If it is new input, use put with { fresh: true }",
    details
  )
}

/** A spread leaves no trace of the read, except that it repeats a whole row, or an object in it, with stored values. */
const isChangedCopy = (name: string, stored: Fields, fields: Fields, output: Fields): boolean => {
  const hasSeveral = (one: unknown): boolean => isFields(one) && Object.keys(one).length > 1
  // A program may take the row's id out of the copy.
  const isWholeRow = hasSeveral(fields) && Object.keys(stored).filter((one) => !Object.hasOwn(fields, one)).length <= 1
  if (!isWholeRow && ![...objectsIn(fields[name])].some(hasSeveral)) return false
  const [before, after] = [new Set(leavesOf(stored[name], name)), new Set(leavesOf(output[name], name))]
  return leavesOf(fields[name], name).some((leaf) => before.has(leaf) && !after.has(leaf))
}

const copyOfFields = (fields: Fields): Fields =>
  Object.fromEntries(Object.entries(fields).map(([name, part]) => [name, copyWithStamps(part)]))

const outlineOfFields = (schema: Schema): Outline | undefined => {
  const outline = inputOutlineOf(schema)
  return outline === undefined || isOpen(outline) ? undefined : outline
}

/** `row` selects the member of a discriminated union. The schema itself refuses a row that fits no member. */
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
  inDoubt([name], "is in the patch, but the schema has no such field", details)
