/** Makes of a stored value what the definition of today promises: first its migrations, then the defaults of its schema. */

import { textOf } from "@reefkv/format"
import { CollectionError, type CollectionErrorDetails } from "../common/errors.ts"
import type { Schema } from "./parts.ts"
import { withDefaults } from "./withDefaults.ts"

/** Makes of a stored value of one version that of the next. Give the parameter the type that the values had then. */
export type Migration = (value: never) => unknown

export interface Versioned {
  readonly schema: Schema
  /** The version of a value is the number of migrations that its definition had when it was written. */
  readonly migrations: ReadonlyArray<Migration>
}

/** May change `stored`. Returns a promise only if the schema is asynchronous. */
export const upgraded = (
  { migrations, schema }: Versioned,
  stored: unknown,
  version: number,
  details: () => CollectionErrorDetails
): unknown => {
  if (version > migrations.length) throw newerVersion(version, migrations.length, details())
  let value = stored
  for (let i = version; i < migrations.length; i++) {
    try {
      value = migrations[i]?.(value as never)
      if (value === undefined || value instanceof Promise) throw new TypeError("it must return the new value at once")
    } catch (cause) {
      const error = new CollectionError("invalid-value", `migration ${i + 1} has failed: ${textOf(cause)}`, details())
      throw Object.assign(error, { cause })
    }
  }
  return withDefaults(schema, value)
}

export const newerVersion = (stored: number, known: number, details: CollectionErrorDetails): CollectionError => {
  const problem = `a program with ${stored} migrations has used it, and this one has ${known}. Run the newer program; migrations cannot be removed`
  return new CollectionError("other-shape", problem, details)
}
