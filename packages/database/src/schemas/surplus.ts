/**
 * Surplus fields are the top-level fields of a write's input that its schema does not declare. They can be far larger than
 * the row, so a write does not copy, traverse or retain their values. Only their names matter: a `put` keeps the stored
 * unknown fields that its input names; see unknownParts.ts.
 */
import { baseOf } from "./bases.ts"
import { orElse } from "./compare.ts"
import { inputOutlineOf } from "./inputOutlineOf.ts"
import { memoized, type Schema } from "./Part.ts"
import { mayReadWholeInput } from "./parts.ts"
import { type Fields, isFields } from "./withDefaults.ts"

/** Replaces the value of a surplus field. A symbol cannot be encoded, so it can never be stored by mistake. */
const placeholder: unique symbol = Symbol("surplus field")

/**
 * Returns the top-level fields that a schema declares. Returns null if the schema may read other fields too, as a
 * record or a `preprocess` does. Such a schema must never get a placeholder.
 */
export const declaredNamesOf: (schema: Schema) => ReadonlySet<string> | null = memoized((schema) => {
  if (mayReadWholeInput(schema)) return null
  const names = new Set<string>()
  for (const option of inputOutlineOf(schema)?.() ?? []) {
    if (option.hasTransform === true || option.type === "any") return null
    if (option.type !== "object") continue
    if (option.rest !== undefined || option.isLoose === true) return null
    for (const name of option.fields.keys()) names.add(name)
  }
  return names.size === 0 ? null : names
})

export interface Separated {
  /** The input with a placeholder for each surplus value. */
  readonly value: unknown
  /** The surplus fields with the program's original values, which are not copied. */
  readonly surplus?: Fields
}

/**
 * Replaces the surplus values of an input by placeholders. An object that a read has returned is left as it is, because
 * its undeclared fields are stored data.
 */
export const separateSurplus = (schema: Schema, value: unknown): Separated => {
  const names = declaredNamesOf(schema)
  if (names === null || typeof value !== "object" || value === null || baseOf(value) !== undefined) return { value }
  // If a getter or a proxy throws, leave the value as it is. The validation then reports the error.
  return orElse(() => separated(names, value as Fields), { value })
}

const separated = (names: ReadonlySet<string>, value: Fields): Separated => {
  if (Object.getPrototypeOf(value) !== Object.prototype) return { value }
  let parts: { readonly value: Fields; readonly surplus: Fields } | undefined
  for (const name in value) {
    // Skip `__proto__`, because assigning it would set the prototype.
    if (names.has(name) || name === "__proto__") continue
    parts ??= { value: { ...value }, surplus: {} }
    if (parts.value[name] === undefined) continue
    parts.surplus[name] = parts.value[name]
    parts.value[name] = placeholder
  }
  return parts ?? { value }
}

/** Returns a shallow copy in which the surplus values are back in place of their placeholders. */
export const withSurplus = (value: unknown, surplus: Fields | undefined): unknown =>
  surplus === undefined ? value : { ...(value as Fields), ...surplus }

/**
 * Replaces each placeholder by the stored row's value of that field, if the row has one. In a `put` over an existing
 * row, such a surplus field then counts as unchanged.
 */
export const withStoredSurplus = (value: unknown, stored: unknown): unknown => {
  if (!isFields(value) || !isFields(stored)) return value
  const kept = Object.entries(stored).filter(([name, part]) => value[name] === placeholder && part !== undefined)
  return kept.length === 0 ? value : { ...value, ...Object.fromEntries(kept) }
}

/**
 * Returns whether the schema has really stripped all surplus fields. An option of the parser can keep them, which the
 * schema's outline does not show.
 */
export const isStrippedFrom = (output: unknown, surplus: Fields): boolean =>
  Object.keys(surplus).every((name) => !Object.hasOwn(Object(output), name))
