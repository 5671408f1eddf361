/**
 * Migrations that need no functions: `{ rename }` and `{ drop }`. A step changes only the fields that it names, so all
 * other fields keep their indexes.
 */
import { eachElement, stepsOf } from "../../format/indexPaths.ts"
import { shown } from "../../format/shown.ts"
import { isFields } from "../structure/Fields.ts"
import type { Migration, ReversibleMigration } from "./upgraded.ts"

/** A reversible migration that renames or removes fields. It keeps all other fields, and their indexes. */
export type FieldStep =
  | {
      /** Gives top-level fields new names, from the old name to the new one: `{ mail: "email" }`. */
      readonly rename: Readonly<Record<string, string>>
      readonly drop?: never
    }
  | {
      /**
       * Removes fields or paths: `["fax", "address.fax", "items[].note"]`. `[]` stands for each element of an array or
       * a Set, and for each value of a record or a Map. The older program must accept values without these fields.
       */
      readonly drop: ReadonlyArray<string>
      readonly rename?: never
    }

/** The elements that the option `migrations` accepts. */
export type GivenMigrations = ReadonlyArray<Migration | ReversibleMigration | FieldStep>

type FieldIn<Value> = unknown extends Value ? string : Value extends unknown ? keyof Value : never

/** The new names that lead to none of `Fields`. The search goes backwards, and ends at the first function. */
type UnknownNames<Steps, Fields> = Steps extends readonly [...infer Earlier, infer Last]
  ? Last extends { readonly rename: infer Names }
    ? string extends Names[keyof Names]
      ? never
      : Exclude<Names[keyof Names], Fields> | UnknownNames<Earlier, Fields | keyof Names>
    : Last extends { readonly drop: ReadonlyArray<infer Dropped> }
      ? UnknownNames<Earlier, Fields | Dropped>
      : never
  : never

/** Makes the compiler reject a `rename` whose new name is neither a field of `Value`, nor used by a later step. */
export type CheckedSteps<Steps, Value> = [UnknownNames<Steps, FieldIn<Value>>] extends [never]
  ? unknown
  : { readonly "the schema lacks the renamed field": UnknownNames<Steps, FieldIn<Value>> }

export const isStep = (given: unknown): given is FieldStep => isFields(given) && ("rename" in given || "drop" in given)

const isName = (name: unknown): name is string => typeof name === "string" && name !== ""

export const stepProblem = (step: FieldStep): string | undefined => {
  const { drop, rename } = step
  if (Object.keys(step).length > 1) return "a step has only rename or only drop. Append one migration for each change"
  if ("drop" in step)
    return Array.isArray(drop) && [...drop].every((path) => isName(path) && !path.endsWith(eachElement))
      ? undefined
      : 'drop must be an array of fields or paths, like ["fax", "items[].note"]'
  if (!isFields(rename) || !Object.values(rename).every(isName))
    return 'rename must map old names to new names, like { mail: "email" }'
  const path = Object.entries(rename)
    .flat()
    .find((name) => (stepsOf(name)?.length ?? 1) > 1)
  if (path !== undefined)
    return `rename takes top-level fields, but ${shown(path)} is a path. Write { up, down, keeps }`
  const twice = Object.values(rename).find((name, at, all) => all.indexOf(name) < at)
  return twice && `rename gives two fields the name ${shown(twice)}`
}

const renaming = (pairs: ReadonlyArray<readonly [string, string]>) => {
  const [names, taken] = [new Map(pairs), new Set(pairs.map(([, to]) => to))]
  return (value: unknown): unknown => {
    if (!isFields(value)) return value
    const fields: Array<[string, unknown]> = []
    for (const [name, part] of Object.entries(value)) {
      if (names.has(name) || !taken.has(name)) fields.push([names.get(name) ?? name, part])
      else if (part !== undefined)
        throw new TypeError(
          `the value already has a field ${name}. Drop that field first, or merge the two in a function`
        )
    }
    return Object.fromEntries(fields)
  }
}

/** Returns the value without the field at a path. It copies, because another path can lead to the same object. */
const without = (value: unknown, steps: ReadonlyArray<string>): unknown => {
  const [step = "", ...rest] = steps
  // An array has no named fields, so a path also passes through it without `[]`.
  const inElement = (element: unknown) => without(element, step === eachElement ? rest : steps)
  if (Array.isArray(value)) return value.map(inElement)
  if (value instanceof Set) return new Set(Array.from(value, inElement))
  if (value instanceof Map && step === eachElement)
    return new Map(Array.from(value, ([key, part]) => [key, inElement(part)]))
  if (!isFields(value)) return value
  if (step === eachElement)
    return Object.fromEntries(Object.entries(value).map(([key, part]) => [key, inElement(part)]))
  if (!Object.hasOwn(value, step)) return value
  if (rest.length > 0) return { ...value, [step]: without(value[step], rest) }
  const { [step]: _, ...others } = value
  return others
}

/** Returns the functions of a valid step. */
export const fromStep = ({ drop, rename }: FieldStep): ReversibleMigration => {
  if (drop !== undefined) {
    const paths = drop.map((path) => [path, stepsOf(path) ?? [path]] as const)
    // As in an index, a field whose literal name is the whole path takes precedence.
    const up = (old: unknown) =>
      paths.reduce((value, [path, steps]) => without(value, isFields(value) && path in value ? [path] : steps), old)
    return { up, down: (value) => value, "~changes": [...drop] }
  }
  const pairs = Object.entries(rename)
  const [up, down] = [renaming(pairs), renaming(pairs.map(([from, to]) => [to, from]))]
  return { up, down, renames: { ...rename }, "~changes": pairs.flat() }
}
