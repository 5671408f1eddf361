/**
 * Converts a stored value to the current definition: it applies the migrations first, and then the schema's defaults.
 */

import { CollectionError, type CollectionErrorDetails } from "../../errors/errors.ts"
import { eachElement, stepsOf } from "../../format/indexPaths.ts"
import { textOf } from "../../format/shown.ts"
import { copyOf } from "../../format/values.ts"
import { isFields } from "../structure/Fields.ts"
import { memoized } from "../tree/Schema.ts"
import { differenceOf } from "../values/differenceOf.ts"
import type { Added } from "./withDefaults.ts"
import { type WithReferences, withStoredParents } from "./withStoredParents.ts"

/**
 * Converts a stored value to the next version. Give the parameter the type that the values had before the migration.
 */
export type Migration = (value: never) => unknown

/**
 * A migration that states which fields it leaves unchanged. With `down` it can be undone: until `db.upgrade`, values are
 * stored in the old form, so older programs can still use them.
 */
export interface ReversibleMigration {
  readonly up: Migration
  /** Converts a value back to the old form. Applying `up` to the result must give the original value. */
  readonly down?: Migration
  /**
   * The fields that `up` and `down` do not change, so that their indexes stay in use. Each conversion of a value checks
   * this, and fails with `invalid-value` otherwise.
   */
  readonly keeps?: ReadonlyArray<string>
  /**
   * The fields that are only renamed, from the old name to the new one: `{ mail: "email" }`. Searches can use their
   * indexes too.
   */
  readonly renames?: Readonly<Record<string, string>>
  /** The fields that a `FieldStep` names. Do not set this property. */
  readonly "~changes"?: ReadonlyArray<string>
}

export type Migrations = ReadonlyArray<Migration | ReversibleMigration>

export interface Versioned extends WithReferences {
  /** The migrations in order. The version of a value is the number of migrations that have been applied to it. */
  readonly migrations: Migrations
}

export const migrationProblem = (given: unknown): string | undefined => {
  if (typeof given === "function") return undefined
  if (typeof given !== "object" || given === null) return "expected a function or an object"
  const { down, keeps = [], renames = {}, up, "~changes": _, ...others } = given as ReversibleMigration
  const [unknown] = Object.keys(others)
  if (unknown !== undefined)
    return `unknown option ${unknown}; valid options are rename, drop, up, down, keeps and renames`
  if (typeof up !== "function" || (down !== undefined && typeof down !== "function"))
    return "up and down must be functions"
  const isName = (field: unknown) => typeof field === "string"
  if (!Array.isArray(keeps) || ![...keeps].every(isName)) return "keeps must be an array of field names"
  return isFields(renames) && Object.values(renames).every(isName)
    ? undefined
    : "renames must map field names to field names"
}

/**
 * Returns the oldest version in which values can be written, which is the version after the last irreversible
 * migration.
 */
export const oldestVersionOf = (migrations: Migrations): number =>
  migrations.findLastIndex((one) => typeof one === "function" || one.down === undefined) + 1

const overlap = (changed: ReadonlyArray<string>, field: ReadonlyArray<string>): boolean => {
  if (changed.length === 0 || field.length === 0) return true
  if (changed[0] === field[0] || changed[0] === eachElement) return overlap(changed.slice(1), field.slice(1))
  return field[0] === eachElement && overlap(changed, field.slice(1))
}

/** Whether the migration is a step that names the field, a part of it, or an object around it. */
export const isChangedByStep = (migration: Migration | ReversibleMigration, field: string): boolean =>
  typeof migration === "object" &&
  migration["~changes"]?.some((path) => overlap(stepsOf(path) ?? [path], stepsOf(field) ?? [field])) === true

/** Whether the migration states that it leaves a field, or a path, as it is. */
export const isKept = (migration: Migrations[number], field: string): boolean => {
  if (typeof migration === "function") return false
  if (migration["~changes"] !== undefined) return !isChangedByStep(migration, field)
  return migration.keeps?.some((name) => name === field || name === stepsOf(field)?.[0]) === true
}

/**
 * Returns the name that a field or path of the newest version has in an older version. Returns undefined unless the migrations
 * declare, by `keeps` or `renames`, that its value is unchanged.
 */
export const olderNameOf = (migrations: Migrations, field: string, version: number): string | undefined =>
  migrations.slice(version).reduceRight<string | undefined>((name, migration) => {
    if (name === undefined || typeof migration === "function") return undefined
    const { renames = {} } = migration
    if (isKept(migration, name)) return name
    const top = stepsOf(name)?.[0] ?? name
    return Object.keys(renames)
      .find((old) => renames[old] === top)
      ?.concat(name.slice(top.length))
  }, field)

/** Whether one of the migrations gives the field with this name another name. */
export const isRenamedAway = (migrations: Migrations, field: string): boolean =>
  migrations.some((one) => typeof one === "object" && (one.renames?.[field] ?? field) !== field)

const partAt = (value: unknown, [step, ...rest]: ReadonlyArray<string>): unknown => {
  if (step === undefined) return value
  if (step !== eachElement) return isFields(value) ? partAt(value[step], rest) : undefined
  return Array.isArray(value) || value instanceof Set ? Array.from(value, (one) => partAt(one, rest)) : undefined
}

const fieldIn = (value: unknown, name: string): unknown =>
  !isFields(value) ? undefined : (value[name] ?? partAt(value, stepsOf(name) ?? [name]))

/** Runs one direction of a migration, and throws if that changes a field of `keeps` or `renames`. */
const checked = (migration: ReversibleMigration, isUp: boolean, step: Migration, given: unknown): unknown => {
  const pairs = pairsOf(migration)
  const [from, to] = isUp ? ([0, 1] as const) : ([1, 0] as const)
  // Copy the objects, because the step may change its argument.
  const before = pairs
    .map((pair) => fieldIn(given, pair[from]))
    .map((one) => (typeof one === "object" ? copyOf(one) : one))
  const result = step(given as never)
  if (result === undefined || result instanceof Promise) return result
  for (const [i, pair] of pairs.entries()) {
    const after = fieldIn(result, pair[to])
    if (after !== before[i] && differenceOf(before[i], after) !== undefined)
      throw new TypeError(`${pair[1]} is in keeps or renames, but ${isUp ? "up" : "down"} changes its value`)
  }
  return result
}

const pairsOf = memoized(({ keeps = [], renames = {} }: ReversibleMigration) => [
  ...keeps.map((name): [string, string] => [name, name]),
  ...Object.entries(renames)
])

/**
 * Applies the migrations and defaults to a stored value, possibly in place. Returns a promise only if the schema is
 * asynchronous.
 */
export const upgraded = (
  definition: Versioned,
  stored: unknown,
  version: number,
  details: () => CollectionErrorDetails,
  added?: Added
): unknown => {
  const { migrations } = definition
  if (version > migrations.length) throw newerVersion(version, migrations.length, details())
  return withStoredParents(
    definition,
    migrated(migrations, stored, version, migrations.length, details),
    added,
    version < migrations.length
  )
}

/** Migrates a value from one version to another, in either direction. May change `given` in place. */
export const migrated = (
  migrations: Migrations,
  given: unknown,
  from: number,
  to: number,
  details: () => CollectionErrorDetails
): unknown => {
  let value = given
  const isUp = from < to
  for (let version = from; version !== to; version += isUp ? 1 : -1) {
    const number = isUp ? version + 1 : version
    const migration = migrations[number - 1]
    const step = typeof migration === "object" ? migration[isUp ? "up" : "down"] : isUp ? migration : undefined
    try {
      if (step === undefined) throw new TypeError("it is missing")
      value = typeof migration === "object" ? checked(migration, isUp, step, value) : step(value as never)
      // Handle a possible rejection of the returned promise, because an unhandled rejection would end the process.
      if (value instanceof Promise) void Promise.allSettled([value])
      if (value === undefined || value instanceof Promise) throw new TypeError("it must return the new value at once")
    } catch (cause) {
      const problem = `${isUp ? "" : "down of "}migration ${number} has failed: ${textOf(cause)}`
      throw Object.assign(new CollectionError("invalid-value", problem, details()), { cause })
    }
  }
  return value
}

export const newerVersion = (stored: number, known: number, details: CollectionErrorDetails): CollectionError => {
  const problem = `a program with ${stored} migrations has used it, and this one has ${known}. Run the newer program, or call db.downgrade in it first`
  return new CollectionError("other-shape", problem, details)
}
