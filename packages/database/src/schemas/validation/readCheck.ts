/**
 * The check that each read makes of a row or a message: basic types and required fields, at any depth. It also sets each
 * missing nullable field to null.
 *
 * The check is weaker than typeMismatches.ts, because it must accept what a newer version may write during a deploy: null,
 * a further field, and a new member of an enum or a union. It is compiled into closures once for each node, so it needs
 * no generated code, and allocates nothing for a sound value.
 */
import { copyOf } from "../../format/values.ts"
import { treeOf } from "../libraries/treeOf.ts"
import { type Fields, isFields } from "../structure/Fields.ts"
import { literalsIn } from "../structure/inputs.ts"
import { anything } from "../tree/nodeOf.ts"
import { memoized, type Schema } from "../tree/Schema.ts"
import { type BasicType, basicTypeOf, basicTypesOf, type Form, type SchemaNode } from "../tree/SchemaNode.ts"
import { isEqual, orElse } from "../values/compare.ts"
import type { TypeMismatch } from "./typeMismatches.ts"

/** Returns the first mismatch. It sets the missing nullable fields in place, also those after a mismatch. */
export type ReadCheck = (value: unknown) => TypeMismatch | undefined

type Side = ReadonlyArray<Form>
type FieldsCheck = (value: Fields) => TypeMismatch | undefined

const passes: ReadCheck = () => undefined

const isUnstated = ({ type }: Form): boolean => type === "unknown" || type === "overwritten"

const statesAbsence = ({ absent, type }: Form): boolean =>
  type === "undefined" || type === "default" || absent === "undefined"

const isRequired = (outputs: Side): boolean =>
  outputs.length > 0 && !outputs.some((one) => isUnstated(one) || statesAbsence(one))

/** A transform's result is unknown, but the transform has a required input, unless the side states an absence. */
const isOnlyNullable = (outputs: Side): boolean =>
  outputs.some(({ type }) => type === "null") &&
  !outputs.some((one) => statesAbsence(one) || (isUnstated(one) && one.after === undefined))

/** NaN counts as a number, and an invalid date as a date. Some schemas allow them, and neither shows a changed type. */
const broadTypeOf = (type: BasicType | undefined) =>
  type === "NaN" ? "number" : type === "invalid date" ? "date" : type

const presentTypesOf = (outputs: Side): ReadonlyArray<BasicType> => [
  ...new Set(
    basicTypesOf(outputs).flatMap((type) => (type === "null" || type === "undefined" ? [] : broadTypeOf(type)!))
  )
]

const below = (step: unknown, inner: TypeMismatch | undefined): TypeMismatch | undefined =>
  inner && { ...inner, path: [step, ...inner.path] }

/** Compiles at the first use, because a node can contain itself. A lazy schema whose getter throws is not checked. */
const lazily = (compile: () => ReadCheck): ReadCheck => {
  let check: ReadCheck | undefined
  return (value) => {
    check ??= orElse(compile, passes)
    return check(value)
  }
}

const checkOfNode = memoized((node: SchemaNode): ReadCheck => lazily(() => checkOf(node.outputs, false)))

/** The flags let the caller accept most values without a function call. */
const partCheckOf = (name: string, node: SchemaNode) => {
  const outputs = orElse(() => node.outputs, anything.outputs)
  const takes = (type: BasicType) => outputs.some((one) => one.type === type)
  return {
    name,
    takesText: takes("string"),
    takesNumbers: takes("number"),
    takesBooleans: takes("boolean"),
    isNullable: isOnlyNullable(outputs),
    check: checkOfNode(node)
  }
}

type PartCheck = ReturnType<typeof partCheckOf>

const isTaken = (check: PartCheck, part: unknown): boolean =>
  typeof part === "string"
    ? check.takesText
    : typeof part === "number"
      ? check.takesNumbers
      : typeof part === "boolean" && check.takesBooleans

const mismatchInField = (field: PartCheck, value: Fields, part: unknown): TypeMismatch | undefined => {
  if (part !== undefined || !field.isNullable) return below(field.name, field.check(part))
  // A migration can return a frozen constant.
  Reflect.set(value, field.name, null)
  return undefined
}

const fieldsCheckOf = ({ fields: listed, rest = anything }: Form): FieldsCheck => {
  // An unlisted field beside listed ones may be a field that a newer version declares, so only records check `rest`.
  if (listed.size === 0) return rest === anything ? passes : recordCheckOf(partCheckOf("", rest))
  const fields = Array.from(listed, ([name, { node }]) => partCheckOf(name, node))
  return (value) => {
    let first: TypeMismatch | undefined
    let at = 0
    // Most values have their fields in the schema's order, and this loop reads them without a lookup by name.
    for (const name in value) {
      const field = fields[at]
      if (field === undefined || field.name !== name) break
      at++
      const part = value[name]
      if (isTaken(field, part)) continue
      const mismatch = mismatchInField(field, value, part)
      first ??= mismatch
    }
    for (; at < fields.length; at++) {
      const field = fields[at]!
      const part = Object.hasOwn(value, field.name) || !isFields(value) ? value[field.name] : undefined
      const mismatch = isTaken(field, part) ? undefined : mismatchInField(field, value, part)
      first ??= mismatch
    }
    return first
  }
}

const recordCheckOf =
  (values: PartCheck): FieldsCheck =>
  (value) => {
    let first: TypeMismatch | undefined
    for (const name in value) {
      const part = value[name]
      const mismatch = part === undefined || isTaken(values, part) ? undefined : below(name, values.check(part))
      first ??= mismatch
    }
    return first
  }

const elementsCheckOf = ({ items, rest = anything }: Form): ReadCheck => {
  const [itemChecks, restCheck] = [items.map((item) => partCheckOf("", item)), partCheckOf("", rest)]
  const mismatchAt = (key: unknown, element: PartCheck, part: unknown) =>
    isTaken(element, part) ? undefined : below(key, element.check(part))
  return (value) => {
    let first: TypeMismatch | undefined
    if (value instanceof Map) {
      for (const [key, part] of value) {
        const mismatch = mismatchAt(key, restCheck, part)
        first ??= mismatch
      }
      return first
    }
    const parts: ReadonlyArray<unknown> = Array.isArray(value) ? value : [...(value as Set<unknown>)]
    for (let at = 0; at < parts.length; at++) {
      const mismatch = mismatchAt(at, at < itemChecks.length ? itemChecks[at]! : restCheck, parts[at])
      first ??= mismatch
    }
    return first
  }
}

/** Returns the field whose values tell the members apart. A single object has one if a union can grow from it. */
const tagOf = (objects: Side): string | undefined =>
  objects[0]?.fields.keys().find((name) => {
    const tags = objects.map(({ fields }) => literalsIn(fields.get(name)?.node.outputs))
    const all = tags.flat()
    return !tags.includes(undefined) && new Set(all).size === all.length && (objects.length > 1 || all.length === 1)
  })

/** Checks only that the value has the fields that all members require. With `fills`, it also sets their common nulls. */
const commonCheckOf = (objects: Side, fills: boolean): FieldsCheck => {
  const common = Array.from(objects[0]?.fields.keys() ?? [], (name) => {
    const sides = objects.map(({ fields }) => fields.get(name)?.node.outputs ?? [])
    const expected = presentTypesOf(sides.flat())
    return { name, expected, isNullable: sides.every(isOnlyNullable), isRequired: sides.every(isRequired) }
  })
  return (value) => {
    let first: TypeMismatch | undefined
    for (const { expected, isNullable, isRequired, name } of common) {
      if (value[name] !== undefined) continue
      if (isNullable && fills) Reflect.set(value, name, null)
      if (isRequired && !isNullable) first ??= { path: [name], expected, found: "undefined" }
    }
    return first
  }
}

/** Runs the check only for the nulls that it sets, because the value can be of a member that a newer version has added. */
const onlyFilling =
  <A>(check: (value: A) => unknown) =>
  (value: A): undefined =>
    void check(value)

/** Returns whether an enum or a literal of the object has an unknown value of its type. */
const hasUnknownLiteral = ({ fields }: Form, value: Fields): boolean =>
  fields.values().some(({ name, node }) => {
    const literals = literalsIn(orElse(() => node.outputs, [])) ?? []
    const part = value[name]
    return part !== null && !literals.includes(part) && literals.some((one) => typeof one === typeof part)
  })

/**
 * A member of a union is checked if a tag selects it. Any other object may be of a newer member, so only a whole row or
 * message must have the fields that all members require.
 */
const objectsCheckOf = (objects: Side, isUnion: boolean, isRoot: boolean): FieldsCheck => {
  const tag = tagOf(objects)
  if (tag === undefined && objects.length === 1 && !isUnion) return fieldsCheckOf(objects[0]!)
  const common = commonCheckOf(objects, true)
  if (tag === undefined)
    return isRoot ? common : onlyFilling(objects.length === 1 ? fieldsCheckOf(objects[0]!) : common)
  const ofNewerMember = isRoot ? commonCheckOf(objects, false) : passes
  const members = new Map<unknown, FieldsCheck>()
  for (const object of objects) {
    const ofFields = fieldsCheckOf(object)
    // A newer member can share the tag, and differ in a second one, such as a version.
    const check: FieldsCheck = (value) => {
      const mismatch = ofFields(value)
      return mismatch !== undefined && hasUnknownLiteral(object, value) ? ofNewerMember(value) : mismatch
    }
    for (const literal of literalsIn(object.fields.get(tag)?.node.outputs) ?? []) members.set(literal, check)
  }
  return (value) => (members.get(value[tag]) ?? (value[tag] === undefined ? common : ofNewerMember))(value)
}

const checkOf = (outputs: Side, isRoot: boolean): ReadCheck => {
  const expected = presentTypesOf(outputs)
  if (outputs.some(isUnstated) || expected.length === 0) return passes
  const mayBeAbsent = outputs.some(statesAbsence)
  const isUnion = expected.length > 1
  const objects = outputs.filter(({ type }) => type === "object")
  const objectCheck = objects.length === 0 ? undefined : objectsCheckOf(objects, isUnion, isRoot)
  const takesAnyObject = objects.some(({ isAnyObject }) => isAnyObject)
  const checksByType = new Map<unknown, ReadCheck>()
  for (const type of expected.filter((one) => one !== "object")) {
    const [only, other] = outputs.filter((one) => one.type === type)
    const check = only?.rest === undefined || other !== undefined ? passes : elementsCheckOf(only)
    checksByType.set(type, isUnion ? onlyFilling(check) : check)
  }
  const [arrayCheck, takesDates] = [checksByType.get("array"), checksByType.has("date")]
  const check: ReadCheck = (value) => {
    if (value === null || (value === undefined && mayBeAbsent)) return undefined
    if (arrayCheck !== undefined && Array.isArray(value)) return arrayCheck(value)
    if (takesDates && value instanceof Date) return undefined
    if (objectCheck !== undefined && isFields(value)) return objectCheck(value)
    const found = broadTypeOf(basicTypeOf(value))
    const ofType = checksByType.get(found)
    if (ofType !== undefined) return ofType(value)
    if ((isUnion || objects.length > 1) && value !== undefined) return undefined
    // An instance of an error class of Effect is stored as an Error with its fields.
    const isObject = objectCheck !== undefined && (found === "object" || (takesAnyObject && typeof value === "object"))
    return isObject ? objectCheck(value as Fields) : { path: [], expected, found }
  }
  const defaults = outputs.flatMap(({ make }) => make ?? [])
  if (defaults.length === 0) return check
  // Zod does not validate a default. If the default does not fit, a value may lack fields, or have the same mismatch.
  return (value) => {
    const mismatch = check(value)
    if (mismatch === undefined) return undefined
    const ofDefaults = defaults.flatMap((make) => orElse(() => check(copyOf(make())), undefined) ?? [])
    return ofDefaults.some((one) => mismatch.found === "undefined" || isEqual(one, mismatch)) ? undefined : mismatch
  }
}

export const readCheckOf = memoized(
  (schema: Schema): ReadCheck => orElse(() => checkOf(treeOf(schema).outputs, true), passes)
)

/** Sets the missing nullable fields of a stored value to null, and returns the value. */
export const withNulls = (schema: Schema, value: unknown): unknown => {
  readCheckOf(schema)(value)
  return value
}

type FieldTest = (value: unknown) => boolean

const testOf = (parts: ReadonlyArray<PartCheck>, mayBeAbsent: boolean): FieldTest => {
  const readsAsNull = parts.every(({ isNullable }) => isNullable)
  return (value) => {
    if (value === undefined && (mayBeAbsent || readsAsNull)) return true
    for (const part of parts) if (!isTaken(part, value) && part.check(value) !== undefined) return false
    return true
  }
}

const fieldTestsOf = memoized((schema: Schema) => {
  const objects = orElse(() => treeOf(schema).outputs, []).filter(({ type }) => type === "object")
  const ofRecords = objects.flatMap(({ fields, rest }) => (fields.size === 0 && rest ? partCheckOf("", rest) : []))
  const listed = new Map<string, FieldTest>()
  for (const name of new Set(objects.flatMap(({ fields }) => [...fields.keys()]))) {
    const parts = objects.flatMap(({ fields }) => fields.get(name) ?? []).map(({ node }) => partCheckOf(name, node))
    listed.set(name, testOf(parts, parts.length < objects.length))
  }
  return { listed, ofOthers: testOf(ofRecords, true) }
})

/**
 * Returns a test for the value of one top-level field. A row that fails the test may still be sound, as a member of a
 * union can be, so only `readCheckOf` decides that.
 */
export const fieldTestOf = (schema: Schema, name: string): FieldTest => {
  const { listed, ofOthers } = fieldTestsOf(schema)
  return listed.get(name) ?? ofOthers
}

/** Continues a sentence that begins with the path of the mismatch. `what` is "row" or "message". */
export const problemOf = ({ expected, found }: TypeMismatch, what: string): string =>
  found === "undefined"
    ? `is required, but this ${what} lacks it. Add a default or a migration`
    : `must be ${expected.join(" or ")}, but this ${what} has the type ${found}. Add a migration`
