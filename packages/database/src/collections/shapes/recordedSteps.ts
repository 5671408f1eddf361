/**
 * Records the migrations that the rows have been through. A row stores only their number, so a definition that has
 * another step at one of these positions would skip that step, or apply a later one twice.
 *
 * The invariant: `steps` is a prefix of the migrations of the program that has last moved the version forward, or has
 * called `db.upgrade`, and is no longer than the version. Other programs record nothing, so a stale script cannot lock
 * the deployed program out.
 */

import { CollectionError } from "../../errors/errors.ts"
import type { Migrations } from "../../schemas/migrations/upgraded.ts"
import { memoized } from "../../schemas/tree/Schema.ts"
import type { AnyCollection } from "../definitions/Collection.ts"
import { migrationsOfRows } from "../definitions/queueRows.ts"

export interface RecordedSteps {
  /** The text of each migration. */
  readonly all: ReadonlyArray<string>
  /**
   * The counter `changes` of the shape in which the record was written. Release 0.14 copies the record unchanged, also
   * through a downgrade and an upgrade with other steps. So a record counts only if this is the shape's counter.
   */
  readonly changes: number
}

interface WithSteps {
  readonly steps?: RecordedSteps | undefined
  readonly changes: number
}

/** Stands for any migration in the definition of a tool that reads the rows of every version as stored. */
export const skippedMigration = (value: unknown): unknown => value

/** All functions have one text, because a program may correct their code, and add `down` or `keeps`. */
const textOf = (migration: Migrations[number]): string => {
  if (typeof migration === "function" || migration["~changes"] === undefined) return "function"
  const { renames, "~changes": paths } = migration
  if (renames === undefined) return JSON.stringify({ drop: [...new Set(paths)].sort() })
  const pairs = Object.entries(renames).sort(([a], [b]) => (a < b ? -1 : 1))
  return JSON.stringify({ rename: Object.fromEntries(pairs) })
}

const textsOf = memoized((definition: AnyCollection) => migrationsOfRows(definition).map(textOf))

/** Returns the record of the definition's first `version` migrations. `writeShape` sets its counter. */
export const stepsOf = (definition: AnyCollection, version: number): RecordedSteps => ({
  all: textsOf(definition).slice(0, version),
  changes: 0
})

export const isRecorded = ({ steps }: WithSteps, version: number): boolean => (steps?.all.length ?? 0) >= version

/** Returns the record as a shape stores it. It ends at the shape's version, so that a downgrade shortens it. */
export const stepsToStore = ({ changes, steps }: WithSteps, version: number): RecordedSteps | undefined =>
  steps === undefined || steps.all.length === 0 || version === 0
    ? undefined
    : { all: steps.all.slice(0, version), changes }

/** Removes a record that a release which does not maintain it has copied. */
export const withoutCopiedSteps = <Shape extends WithSteps>(shape: Shape): Shape | Omit<Shape, "steps"> => {
  const { steps, ...rest } = shape
  return steps === undefined || steps.changes === shape.changes ? shape : rest
}

/** Throws if the record and the definition differ at a position that both have. */
export const checkSteps = ({ steps }: WithSteps, definition: AnyCollection): void => {
  if (steps === undefined) return
  const own = textsOf(definition)
  const at = steps.all.findIndex((text, i) => i < own.length && text !== own[i])
  if (at < 0 || definition.migrations[at] === skippedMigration) return
  const [recorded, defined] = [steps.all[at], own[at]].map((text) => (text === "function" ? "a function" : text))
  const problem = `its migration ${at + 1} was deployed as ${recorded}, but is defined as ${defined}. Restore the deployed migrations in their order, and append the new ones`
  throw new CollectionError("other-shape", problem, { collection: definition.name })
}
