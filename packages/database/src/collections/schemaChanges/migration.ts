/** Lets the compiler check a migration against the schemas before and after it. */
import { checkSurplus } from "@reefkv/client"
import type { StandardSchemaV1 } from "@standard-schema/spec"
import { errorIn } from "../../errors/errors.ts"
import { shown } from "../../format/shown.ts"
import type { Given } from "../contract/arguments.ts"

type NameIn<Value> = Value extends unknown ? keyof Value : never

type OptionalIn<Value> = Value extends unknown
  ? { [Name in keyof Value]-?: Record<never, never> extends Pick<Value, Name> ? Name : never }[keyof Value]
  : never

type WithOptional<Value, Names> =
  Value extends ReadonlyArray<unknown>
    ? Value
    : [Names & keyof Value] extends [never]
      ? Value
      : { [Name in keyof Value as Exclude<Name, Names>]: Value[Name] } & {
          [Name in keyof Value as Extract<Name, Names>]?: Value[Name] | undefined
        }

/**
 * What a migration gets or returns for a schema: its output, in which the top-level fields with a default are optional. A read
 * adds defaults only after the last migration.
 */
export type StoredValue<Schema extends StandardSchemaV1> = WithOptional<
  StandardSchemaV1.InferOutput<Schema>,
  OptionalIn<Extract<StandardSchemaV1.InferInput<Schema>, object>>
>

/**
 * Rejects fields of `Result` that `Wanted` does not have. This is needed because the compiler does not check for excess
 * properties in the result of a function, or in a spread.
 */
type WithoutSurplus<Result, Wanted> = unknown extends Wanted
  ? unknown
  : { readonly [Name in Exclude<NameIn<Exclude<Result, ReadonlyArray<unknown>>>, NameIn<Wanted>>]?: never }

/**
 * Returns `convert` unchanged, for the option `migrations` of a collection. The compiler checks `convert` against the
 * schemas before and after the migration, and rejects a result with a missing, leftover or misspelt field. The schemas
 * are not run.
 */
export const migration = <
  From extends StandardSchemaV1,
  To extends StandardSchemaV1,
  const Result extends Given<StoredValue<To>>
>(
  from: From,
  to: To,
  convert: (old: StoredValue<From>) => Result & WithoutSurplus<Result, StoredValue<To>>,
  ...surplus: []
): ((old: StoredValue<From>) => Given<StoredValue<To>>) => {
  checkSurplus("migration", 3, surplus)
  if (![from, to].every((schema) => typeof schema?.["~standard"]?.validate === "function"))
    throw errorIn("migration", "the first two arguments must be the Standard Schemas before and after the migration")
  if (typeof convert !== "function")
    throw errorIn("migration", `the third argument must be a function that converts a value, got ${shown(convert)}`)
  return convert
}
