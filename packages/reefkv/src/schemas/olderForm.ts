/** Makes the form of a value that programs with fewer migrations read, and checks that it holds the whole value. */

import { copyOf, shownPath } from "@reefkv/format"
import { CollectionError, type CollectionErrorDetails } from "../common/errors.ts"
import { isEqual } from "./compare.ts"
import { migrated, olderNameOf, upgraded, type Versioned } from "./upgraded.ts"
import { isFields, withDefaults } from "./withDefaults.ts"

/**
 * `value` is storable and of the newest version; it is not changed. Throws CollectionError if a read would give another value.
 *
 * `before` is the stored value of `version` that an update replaces. It can hold what the newest form has no place for, such as a field
 * that `up` removes. The older program still uses that, so the parts that the update does not change stay as they are stored.
 */
export const olderForm = async (
  definition: Versioned,
  value: unknown,
  version: number,
  details: CollectionErrorDetails,
  before?: unknown
): Promise<unknown> => {
  const { migrations, schema } = definition
  const down = (newest: unknown) => migrated(migrations, copyOf(newest), migrations.length, version, () => details)
  const read = (older: unknown) => upgraded(definition, copyOf(older), version, () => details)
  const wanted = await withDefaults(schema, copyOf(value))
  const older = down(value)
  checkUnchanged(definition, value, older, version, details)
  if (before !== undefined) {
    try {
      const merged = withChanges(before, down(await read(before)), older)
      if (differenceOf(wanted, await read(merged)) === undefined) return merged
    } catch (error) {
      // The migrations need not take the value from before, nor a mixture. The new value is checked by itself below.
      if (!(error instanceof CollectionError)) throw error
    }
  }
  const path = differenceOf(wanted, await read(older))
  if (path === undefined) return older
  const field = shownPath(path)
  const problem = `${field || "the value"} would be lost: down and then up of the migrations do not bring it back. The form of version ${version} must hold it, unless db.upgrade has been called`
  throw new CollectionError("invalid-value", problem, field === "" ? details : { ...details, field })
}

/** A field that is wrongly in `keeps` or `renames` would make searches miss rows. */
const checkUnchanged = (
  { migrations }: Versioned,
  value: unknown,
  older: unknown,
  version: number,
  details: CollectionErrorDetails
): void => {
  for (const [field, part] of isFields(value) ? Object.entries(value) : []) {
    const name = olderNameOf(migrations, field, version)
    if (name === undefined || differenceOf(part, isFields(older) ? older[name] : undefined) === undefined) continue
    const problem = `${field} is in keeps or renames of a migration, but down changes its value`
    throw new CollectionError("invalid-value", problem, { ...details, field })
  }
}

/** `stored` with the changes that lead from `base` to `next`. */
const withChanges = (stored: unknown, base: unknown, next: unknown): unknown => {
  if (isEqual(base, next)) return stored
  if (Array.isArray(stored) && Array.isArray(base) && Array.isArray(next) && stored.length === base.length) {
    return next.map((element, i) => (isEqual(base[i], element) && i < stored.length ? stored[i] : element))
  }
  if (!isFields(stored) || !isFields(base) || !isFields(next)) return next
  const names = new Set([...Object.keys(stored), ...Object.keys(next)])
  const fields = Array.from(names, (name) => [name, withChanges(stored[name], base[name], next[name])] as const)
  return Object.fromEntries(fields.filter(([name, part]) => part !== undefined || Object.hasOwn(next, name)))
}

/** The path of the first part that differs. A field that is undefined equals one that is absent. */
const differenceOf = (a: unknown, b: unknown): Array<unknown> | undefined => {
  if (isEqual(a, b)) return undefined
  const areArrays = Array.isArray(a) && Array.isArray(b) && a.length === b.length
  if (!areArrays && !(isFields(a) && isFields(b))) return []
  for (const name of new Set([...Object.keys(a as object), ...Object.keys(b as object)])) {
    const path = differenceOf(Reflect.get(a as object, name), Reflect.get(b as object, name))
    if (path !== undefined) return [name, ...path]
  }
  return undefined
}
