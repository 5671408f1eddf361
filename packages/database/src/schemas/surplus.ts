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
 * The top-level fields that a schema declares. Null if it may read others too, as a record or a `preprocess` does. Such a
 * schema must never get a placeholder.
 */
export const declaredNamesOf: (schema: Schema) => ReadonlySet<string> | null = memoized((schema) => {
  if (mayReadWholeInput(schema)) return null
  const names = new Set<string>()
  for (const option of inputOutlineOf(schema)?.() ?? []) {
    if (option.isMade === true || option.type === "any") return null
    if (option.type !== "object") continue
    if (option.rest !== undefined || option.isLoose === true) return null
    for (const name of option.fields.keys()) names.add(name)
  }
  return names.size === 0 ? null : names
})

export interface Separated {
  /** The input with a placeholder for each surplus value. */
  readonly value: unknown
  /** The program's own values, not copies. */
  readonly surplus?: Fields
}

/** An object that a read has returned stays whole, because its undeclared fields are stored data. */
export const separateSurplus = (schema: Schema, value: unknown): Separated => {
  const names = declaredNamesOf(schema)
  if (names === null || typeof value !== "object" || value === null || baseOf(value) !== undefined) return { value }
  // If a getter or a proxy throws, the validation reports that.
  return orElse(() => separated(names, value as Fields), { value })
}

const separated = (names: ReadonlySet<string>, value: Fields): Separated => {
  if (Object.getPrototypeOf(value) !== Object.prototype) return { value }
  let parts: { readonly value: Fields; readonly surplus: Fields } | undefined
  for (const name in value) {
    // An assignment to `__proto__` would set the prototype.
    if (names.has(name) || name === "__proto__") continue
    parts ??= { value: { ...value }, surplus: {} }
    if (parts.value[name] === undefined) continue
    parts.surplus[name] = parts.value[name]
    parts.value[name] = placeholder
  }
  return parts ?? { value }
}

/** Replaces the placeholders again, in a shallow copy. */
export const withSurplus = (value: unknown, surplus: Fields | undefined): unknown =>
  surplus === undefined ? value : { ...(value as Fields), ...surplus }

/** For a `put` over a row: a surplus field that the row has too keeps its stored value, so it counts as unchanged. */
export const withStoredSurplus = (value: unknown, stored: unknown): unknown => {
  if (!isFields(value) || !isFields(stored)) return value
  const kept = Object.entries(stored).filter(([name, part]) => value[name] === placeholder && part !== undefined)
  return kept.length === 0 ? value : { ...value, ...Object.fromEntries(kept) }
}

/** False if the output has a surplus field after all. An option of the parser can cause that, and no outline shows it. */
export const isStrippedFrom = (output: unknown, surplus: Fields): boolean =>
  Object.keys(surplus).every((name) => !Object.hasOwn(Object(output), name))
