/**
 * Keeps transforms from adding a parent key to a row that is read. The reference checks see only stored values, so every
 * parent key that a read returns must be stored. What a transform computes in a write is stored, and so is checked.
 */

import { lacksField } from "../../format/gaps.ts"
import { eachElement, stepsOf } from "../../format/indexPaths.ts"
import { type Fields, isFields } from "../structure/Fields.ts"
import { isOnPath, valueSourcesOf } from "../structure/valueSources.ts"
import { andThen, memoized, type Schema } from "../tree/Schema.ts"
import { isEqual } from "../values/compare.ts"
import { type Added, withDefaults } from "./withDefaults.ts"

export interface WithReferences {
  readonly schema: Schema
  readonly references?: ReadonlyArray<{
    readonly stored: { readonly fields: ReadonlyArray<string>; readonly isInKey: boolean }
  }>
}

/** The fields of the references whose parent keys are in the row's value, and not in its key. */
export const parentFieldsOf = ({ references = [] }: WithReferences): ReadonlyArray<string> =>
  references.flatMap(({ stored }) => (stored.isInKey ? [] : stored.fields))

/** The fields that a transform can add. A transform of the field itself can add it only through `make`. */
const guardedOf = memoized((definition: WithReferences) =>
  parentFieldsOf(definition).filter((field) => {
    const path = stepsOf(field) ?? [field]
    return valueSourcesOf(definition.schema).some(
      (one) => !one.isDefault && isOnPath(one, one.make ? path : path.slice(0, -1))
    )
  })
)

/** Like `withDefaults`, but leaves absent parent keys absent. `added` lists each withheld field with undefined. */
export const withStoredParents = (definition: WithReferences, row: unknown, added?: Added, computes = false) =>
  definition.references && guardedOf(definition).length > 0
    ? withheld(definition, row, added, computes)
    : withDefaults(definition.schema, row, added, computes)

/** A separate function, so that the reads of other collections do not allocate its closures. */
const withheld = (definition: WithReferences, row: unknown, added: Added | undefined, computes: boolean): unknown => {
  const lacking = guardedOf(definition).filter((field) => lacksField(row, field))
  // A field that looks like a path can also be a literal property name.
  const paths = lacking.flatMap((field) => [stepsOf(field) ?? [], [field]])
  const absent = paths.flatMap((path) => absentIn(row, path).map((place) => ({ ...place, path })))
  return andThen(withDefaults(definition.schema, row, added, computes), (value) => {
    for (const { holder, path, steps } of absent) {
      if (!removeFrom(holder, steps) || added === undefined) continue
      const at = added.findIndex(([other]) => isEqual(other, path))
      added[at < 0 ? added.length : at] = [path, undefined]
    }
    return value
  })
}

/** Returns the objects in which the path ends early, each with the steps that remain. */
const absentIn = (value: unknown, steps: ReadonlyArray<string>): Array<{ holder: Fields; steps: typeof steps }> => {
  const [step, ...rest] = steps
  if (step === eachElement) return Array.isArray(value) ? value.flatMap((one) => absentIn(one, rest)) : []
  if (step === undefined || !isFields(value)) return []
  return value[step] === undefined ? [{ holder: value, steps }] : absentIn(value[step], rest)
}

/** Deletes the last named field of the path, unless it holds no parent key. Returns whether it has deleted one. */
const removeFrom = (value: unknown, [step, ...rest]: ReadonlyArray<string>): boolean => {
  if (step === eachElement) return elementsOf(value).filter((one) => removeFrom(one, rest)).length > 0
  if (step === undefined || !isFields(value)) return false
  if (rest.some((one) => one !== eachElement)) return removeFrom(value[step], rest)
  const keys = rest.length === 0 ? [value[step]] : elementsOf(value[step])
  return keys.some((key) => key !== undefined && key !== null) && Reflect.deleteProperty(value, step)
}

const elementsOf = (value: unknown): Array<unknown> => (Array.isArray(value) || value instanceof Set ? [...value] : [])
