import { knownTreeOf } from "../libraries/treeOf.ts"
import { isFields } from "../structure/Fields.ts"
import { isAny } from "../structure/inputs.ts"
import { mayReadWholeInput } from "../structure/parts.ts"
import { memoized, type Schema } from "../tree/Schema.ts"
import { withBaseOf } from "../values/bases.ts"
import { orElse } from "../values/compare.ts"

/**
 * Returns the top-level fields that a schema declares. Returns null if the schema may read other fields too, as a
 * record or a `preprocess` does.
 */
export const declaredNamesOf: (schema: Schema) => ReadonlySet<string> | null = memoized((schema) => {
  if (mayReadWholeInput(schema)) return null
  const names = new Set<string>()
  for (const input of knownTreeOf(schema)?.inputs ?? []) {
    if (input.hasTransform === true || isAny(input)) return null
    if (input.type !== "object") continue
    if (input.rest !== undefined || input.isLoose === true) return null
    for (const name of input.fields.keys()) names.add(name)
  }
  return names.size === 0 ? null : names
})

/**
 * Leaves out the top-level input fields that the schema does not declare, except those that are set to undefined. They
 * can be far larger than the row, so a write does not traverse or retain them. Returns `value` if it has none.
 */
export const withoutSurplus = (schema: Schema, value: unknown): unknown => {
  const names = declaredNamesOf(schema)
  if (names === null) return value
  // If a getter or a proxy throws, leave the value as it is. The validation then reports the error.
  return orElse(() => {
    if (!isFields(value)) return value
    const stays = (name: string) => names.has(name) || value[name] === undefined
    if (Object.keys(value).every(stays)) return value
    return withBaseOf(value, Object.fromEntries(Object.entries(value).filter(([name]) => stays(name))))
  }, value)
}
