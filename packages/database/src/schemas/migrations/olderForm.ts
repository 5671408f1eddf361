/** Converts a value to the form that programs with fewer migrations read, and checks that nothing is lost. */

import { CollectionError, type CollectionErrorDetails } from "../../errors/errors.ts"
import { copyOf } from "../../format/values.ts"
import { isFields } from "../structure/Fields.ts"
import { inDoubt, type Path } from "../validation/validated.ts"
import { isEqual } from "../values/compare.ts"
import { differenceOf } from "../values/differenceOf.ts"
import { byContent, byId, byLeaves, haveOtherIds, matchElements } from "../values/matchElements.ts"
import { migrated, upgraded, type Versioned } from "./upgraded.ts"
import { withAbsent } from "./withDefaults.ts"
import { withStoredParents } from "./withStoredParents.ts"

/**
 * Migrates `value` down to `version`. `value` must be storable and in the newest version, and is not changed. Throws
 * CollectionError if reading the result would give a different value.
 *
 * `before` is the stored value in `version` that an update replaces. It can hold data that the newest form lacks, such
 * as a field that `up` removes. The older program still uses that data, so the parts that the update does not change
 * are kept as they are stored.
 */
export const olderForm = async (
  definition: Versioned,
  value: unknown,
  version: number,
  details: CollectionErrorDetails,
  before?: unknown
): Promise<unknown> => {
  const { migrations } = definition
  const down = (newest: unknown) => migrated(migrations, copyOf(newest), migrations.length, version, () => details)
  const read = (older: unknown) => upgraded(definition, copyOf(older), version, () => details)
  const wanted = await withStoredParents(definition, copyOf(value))
  const older = down(value)
  if (before !== undefined) {
    const doubts: Array<Path> = []
    try {
      const merged = withChanges(before, down(await read(before)), older, [], doubts)
      if (doubts.length === 0 && differenceOf(wanted, await read(merged)) === undefined) return merged
    } catch (error) {
      // Ignore the error, because the migrations need not accept the old value or the merged value. The new value is
      // checked on its own below.
      if (!(error instanceof CollectionError)) throw error
    }
    if (doubts[0] !== undefined) {
      throw inDoubt(
        doubts[0],
        "may be a new element, or a stored one with values that the migration leaves out. Keep the element's id, let up pass these values on, or remove the stored element in an earlier update",
        details
      )
    }
  }
  const path = differenceOf(wanted, await read(older))
  if (path === undefined) return older
  const problem = `would be lost: migrating down and then up does not restore it. The form of version ${version} must hold it, unless db.upgrade has been called`
  throw inDoubt(path, problem, details)
}

/**
 * A three-way merge: applies the changes from `base` to `next` to `stored`. Adds to `doubts` the path of each array
 * element whose match is uncertain and would affect the result.
 */
const withChanges = (stored: unknown, base: unknown, next: unknown, path: Path, doubts: Array<Path>): unknown => {
  if (isEqual(base, next)) return stored
  if (isEqual(base, stored) || (path.length > 0 && haveOtherIds(base, next))) return next
  if (Array.isArray(stored) && Array.isArray(base) && Array.isArray(next) && stored.length === base.length) {
    return matchElements(next, base, [byContent, byId, byLeaves]).map((match, i) => {
      if (match === undefined) return next[i]
      const merged = withChanges(stored[match.index], base[match.index], next[i], [...path, i], doubts)
      // An uncertain match is harmless if the merged element differs only by defaults that a read has added.
      if (!match.isCertain && !isEqual(withAbsent(copyOf(merged), next[i]), next[i])) doubts.push([...path, i])
      return match.isCertain ? merged : next[i]
    })
  }
  if (!isFields(stored) || !isFields(base) || !isFields(next)) return next
  const names = new Set([...Object.keys(stored), ...Object.keys(next)])
  const fields = Array.from(
    names,
    (name) => [name, withChanges(stored[name], base[name], next[name], [...path, name], doubts)] as const
  )
  return Object.fromEntries(fields.filter(([name, part]) => part !== undefined || Object.hasOwn(next, name)))
}
