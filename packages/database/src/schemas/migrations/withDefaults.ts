/**
 * Adds to a stored value the defaults that its schema has gained since the value was written. Only absent fields are
 * taken from the schema. The stored fields are already its output, and must not be transformed again.
 */

import { eachElement } from "../../format/indexPaths.ts"
import { copyOf } from "../../format/values.ts"
import { treeOf } from "../libraries/treeOf.ts"
import { type Fields, isFields } from "../structure/Fields.ts"
import { isUnchecked, mayHaveDefaults } from "../structure/parts.ts"
import { andThen, memoized, outputFor, type Schema } from "../tree/Schema.ts"
import { basicTypeOf, type Field, type Form, isList, listsFields, type SchemaNode } from "../tree/SchemaNode.ts"
import { deepCopyOf } from "../values/copies.ts"

/**
 * The parts that were added to a value, with their paths and the objects that hold them. All elements of an array share
 * one path.
 */
export type Added = Array<readonly [path: ReadonlyArray<string>, part: unknown, holder?: Fields]>

/** A path as a linked list that starts at the last step, so that adding a step copies nothing. */
type Trail = { readonly step: string; readonly parent: Trail } | undefined

const stepsTo = (trail: Trail): Array<string> => (trail === undefined ? [] : [...stepsTo(trail.parent), trail.step])

/**
 * Adds the defaults in place, and returns the value. Returns a promise only if the schema is asynchronous. No transform
 * runs for a value that lacks nothing. With `computes`, the transforms of objects run anyway, to get the fields that
 * they add.
 */
export const withDefaults = (schema: Schema, row: unknown, added?: Added, computes = false): unknown => {
  if (isCompleteCheckOf(schema)(row)) return row
  return filled(schema, row, added, computes)
}

/**
 * The slow path of `withDefaults`. It is a separate function because the variables that its closures capture are
 * allocated on entry, which would slow down the fast path.
 */
const filled = (schema: Schema, row: unknown, added: Added | undefined, computes: boolean): unknown => {
  const pending: Array<unknown> = []
  const inWholeRow: Array<() => void> = []
  const add = (value: unknown, output: unknown, parent: Trail, ifRefused?: () => void): void => {
    const adding = andThen(output, (ready) =>
      ready === undefined ? ifRefused?.() : addAbsent(value, ready, added, parent)
    )
    if (adding instanceof Promise) pending.push(adding)
  }
  /** `isRefused` is true if the schema has refused an enclosing value, as it does if that has a converted field. */
  const fill = (node: SchemaNode, value: unknown, parent: Trail, isRefused: boolean): void => {
    if (typeof value !== "object" || value === null || !mayHaveDefaults(node)) return
    const { form } = node
    const fillRefused = () => (form.isOpaque || form.hasTransform ? undefined : fillParts(form, value, parent, true))
    if (!runsAsWhole(form)) fillParts(form, value, parent, isRefused)
    else if (!isIncomplete(form, value, computes, true)) return
    else if (form.schema !== undefined) add(value, outputFor(form.schema, deepCopyOf(value)), parent, fillRefused)
    else if (isRefused) fillRefused()
    else inWholeRow.push(fillRefused)
  }
  const fillParts = (form: Form, value: object, parent: Trail, isRefused: boolean): void => {
    for (const inner of form.inner ?? form.from ?? membersFor(form, value)) fill(inner, value, parent, isRefused)
    for (const [step, inner, child] of childrenOf(form, value)) fill(inner, child, { step, parent }, isRefused)
    if (!isFields(value)) return
    for (const { make, name } of defaultedFieldsOf(form)) {
      if (value[name] !== undefined) continue
      const output = andThen(make?.(), (made) => ({ [name]: made }))
      add(value, output, parent)
    }
  }
  fill(treeOf(schema), row, undefined, false)
  if (inWholeRow.length > 0) {
    add(row, outputFor(schema, deepCopyOf(row)), undefined, () => {
      for (const fillRefused of inWholeRow) fillRefused()
    })
  }
  const finished = (): unknown => (pending.length === 0 ? row : Promise.all(pending.splice(0)).then(finished))
  return finished()
}

/** Returns all sides of an intersection, or the member of a union if no other member can describe the value. */
const membersFor = ({ members = [], type }: Form, value: object): ReadonlyArray<SchemaNode> => {
  if (type === "intersection") return members
  const possible = members.filter(
    ({ form, outputs }) =>
      outputs.some((one) => one.type === "unknown" || one.type === basicTypeOf(value)) &&
      !(isFields(value) && isOtherMember(form, value))
  )
  return possible.length === 1 ? possible : []
}

type Check = (value: unknown) => boolean

const always: Check = () => true

export const isCompleteCheckOf = memoized((schema: Schema) =>
  isUnchecked(schema) ? always : completeCheckOf(treeOf(schema))
)

/**
 * Returns a check that is true if `withDefaults` certainly has nothing to add, as for nearly all rows. The check
 * allocates nothing.
 */
const completeCheckOf = memoized((node: SchemaNode): Check => {
  if (!mayHaveDefaults(node)) return always
  const { form } = node
  const { fields, inner = [], isTuple, items, rest } = form
  if (runsAsWhole(form) || isTuple || items.length > 0 || (rest !== undefined && !isList(form)))
    return (value) => typeof value !== "object"
  const defaulted = defaultedFieldsOf(form)
  const innerChecks = inner.map(lazyCheckOf)
  const fieldChecks = [...fields.values()].flatMap(({ name, node }) =>
    mayHaveDefaults(node) ? [{ name, check: lazyCheckOf(node) }] : []
  )
  const elementCheck = rest === undefined ? always : lazyCheckOf(rest)
  return (value) => {
    if (typeof value !== "object" || value === null) return true
    for (const check of innerChecks) if (!check(value)) return false
    if (Array.isArray(value)) return value.every(elementCheck)
    if (fields.size === 0) return true
    for (const { name } of defaulted) if ((value as Fields)[name] === undefined) return false
    for (const { check, name } of fieldChecks) {
      const child = (value as Fields)[name]
      if (typeof child === "object" && !check(child)) return false
    }
    return true
  }
})

/** Returns a check that is prepared on first use, because a node can contain itself. */
const lazyCheckOf = (node: SchemaNode): Check => {
  let check: Check | undefined
  return (value) => {
    check ??= completeCheckOf(node)
    return check(value)
  }
}

/**
 * Returns whether the form must be run as a whole to get its defaults. Only the library can choose the member of a
 * union, or apply a transform to a default.
 */
const runsAsWhole = (form: Form): boolean =>
  form.isIndivisible ||
  form.isOpaque ||
  (form.hasTransform && !listsFields(form)) ||
  (form.members ?? form.keys) !== undefined

const defaultedFieldsOf = memoized(({ fields }: Form) =>
  [...fields.values()].filter(({ make, node }) => make && mayHaveDefaults(node))
)

/** Returns the objects directly inside a value, each with its node. */
const childrenOf = ({ fields, items, rest, type }: Form, value: object) => {
  const children: Array<readonly [step: string, node: SchemaNode, child: object]> = []
  const add = (step: string, node: SchemaNode | undefined, child: unknown): void => {
    if (node !== undefined && typeof child === "object" && child !== null) children.push([step, node, child])
  }
  if (Array.isArray(value) || value instanceof Map) {
    for (const [i, child] of value.entries()) add(eachElement, items[i] ?? rest, child)
  } else if (isFields(value) && type !== "array") {
    for (const { name, node } of fields.values()) add(name, node, value[name])
    for (const key in rest && value) if (!fields.has(key)) add(key, rest, value[key])
  }
  return children
}

const hasField = ({ fields }: Form, isWanted: (field: Field) => unknown): boolean => {
  for (const field of fields.values()) if (isWanted(field)) return true
  return false
}

const requiredTypes = new Set<Form["type"]>(["string", "number", "boolean", "bigint", "date", "object", "array"])
const isRequired = ({ ifAbsent, node }: Field): boolean => ifAbsent === undefined && requiredTypes.has(node.form.type)

/**
 * Returns whether a field may have a default. Any transform counts as well if `make` is missing, because the default of
 * a suspended Effect schema cannot be distinguished from a transform.
 */
const hasDefault = ({ make, node: { form } }: Field): boolean =>
  make === undefined ? form.from?.[0]?.form.hasTransform === true : form.isDefault || make() !== undefined

/** Returns whether the value has another tag than this field states, or lacks the field although it is required. */
const contradicts = (field: Field, value: Fields): boolean => {
  const { from, literals, mayAdd } = field.node.form
  if (mayAdd || from !== undefined) return false
  return value[field.name] === undefined ? isRequired(field) : literals?.includes(value[field.name]) === false
}

/** Returns whether the value cannot belong to this member of a union. */
const isOtherMember = (form: Form, value: Fields): boolean =>
  (!form.hasTransform && form.from?.some((inner) => isOtherMember(inner.form, value))) ||
  hasField(form, (field) => contradicts(field, value))

/**
 * Returns whether the value has only the form's input fields, which suggests that it has never passed through the
 * form's transform.
 */
const isLikeInput = (form: Form, value: Fields): boolean =>
  listsFields(form)
    ? !hasField(form, (field) => contradicts(field, value)) && Object.keys(value).every((key) => form.fields.has(key))
    : (form.from ?? form.members ?? []).some((inner) => isLikeInput(inner.form, value))

/**
 * Returns whether running the form can add anything to the value. `isOutput` is true if no later transform could have
 * removed a required field.
 */
const isIncomplete = (form: Form, value: object, computes: boolean, isOutput: boolean): boolean => {
  const { inner = form.from ?? [], hasTransform, keys, members = [] } = form
  if (form.isOpaque || (computes && hasTransform)) return true
  // Run the transform for a value that still looks like its input, because programs rely on the fields that the
  // transform adds to old rows. Zod 4 is the exception: its forms get here only because of a default.
  const hidesOutput = hasTransform && !listsFields(form) && form.isDefault === undefined
  if (hidesOutput && isFields(value) && isLikeInput(form, value)) return true
  const isAbsent = (name: unknown) => isFields(value) && value[String(name)] === undefined
  const isExpected = (field: Field) => (isOutput && isRequired(field)) || hasDefault(field)
  const isLast = (i: number) => !hasTransform || (i > 0 && i === inner.length - 1)
  return (
    hasField(form, (field) => isAbsent(field.name) && isExpected(field)) ||
    keys?.form.literals?.some(isAbsent) ||
    inner.some((step, i) => isIncomplete(step.form, value, computes, isOutput && isLast(i))) ||
    members.some(
      (one) => !(isFields(value) && isOtherMember(one.form, value)) && isIncomplete(one.form, value, computes, false)
    ) ||
    childrenOf(form, value).some(([, own, child]) => isIncomplete(own.form, child, computes, isOutput))
  )
}

/** Copies the fields of `other` that `value` lacks into `value`, at any depth, and returns `value`. */
export const withAbsent = (value: unknown, other: unknown): unknown => {
  addAbsent(value, other)
  return value
}

const addAbsent = (value: unknown, output: unknown, added?: Added, parent?: Trail): void => {
  if (value === output) return
  if (Array.isArray(value) && Array.isArray(output) && value.length === output.length) {
    for (const [i, element] of value.entries()) addAbsent(element, output[i], added, { step: eachElement, parent })
  } else if (value instanceof Map && output instanceof Map) {
    for (const [key, element] of value) addAbsent(element, output.get(key), added, { step: eachElement, parent })
  } else if (isFields(value) && isFields(output)) {
    for (const name of Object.keys(output)) {
      if (value[name] !== undefined) addAbsent(value[name], output[name], added, { step: name, parent })
      // Copy the default, because a schema can return the same object each time, and the program may change what it
      // reads.
      else if (output[name] !== undefined) {
        value[name] = copyOf(output[name])
        added?.push([[...stepsTo(parent), name], value[name], value])
      }
    }
  }
}
