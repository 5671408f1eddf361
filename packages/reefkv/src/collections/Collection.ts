/** The definition of a collection: its name, the types of its keys and values, and its indexes. */

import { type KeyOf, type KeyPart, type KeyPartType, type Limits, shown, typeName } from "@reefkv/format"
import type { StandardSchemaV1 } from "@standard-schema/spec"
import { errorIn } from "../common/errors.ts"
import { isMigration, type Migrations } from "../schemas/upgraded.ts"
import { checkIndexes } from "./checkIndexes.ts"
import type { IndexOn } from "./IndexOn.ts"
import type { IndexFields } from "./indexEntries.ts"

/**
 * Made by `collection`, used by `in`. `Input` is what the schema takes and `Output` what it gives, which is stored;
 * `Field` has the names of the fields with an index, and `Unique` those with a unique one.
 */
export interface Collection<
  Key extends ReadonlyArray<KeyPart>,
  Input,
  Output,
  Field extends IndexFields,
  Unique extends IndexFields = Field
> {
  readonly name: string
  /** The types of the key's parts, by name. */
  readonly keyTypes: ReadonlyArray<string>
  readonly schema: StandardSchemaV1<Input, Output>
  readonly unique: ReadonlyArray<Unique>
  readonly index: ReadonlyArray<Field>
  readonly migrations: Migrations
  /** Of the values, if they are not the usual ones. */
  readonly limits?: Limits
  /** Exists in the type alone. */
  readonly "~key"?: Key
}

export interface CollectionOptions<
  Types extends ReadonlyArray<KeyPartType>,
  Schema extends StandardSchemaV1,
  Unique extends IndexFields,
  Index extends IndexFields
> {
  /** The types of the key's parts: `[Number]`, `[String, Number]`. Rows are in the order of their keys. */
  readonly key: Types
  /**
   * A schema of zod, valibot, arktype, Effect or another library of the Standard Schema. `unchecked<T>()` takes any value.
   *
   * Its output is stored. That can have strings, numbers, bigints, booleans, null, undefined, objects, arrays, maps, sets, dates,
   * regular expressions, errors, buffers and typed arrays, 256 levels deep. An instance of a class is read back as a plain object
   * with its own properties, and one of a subclass of these kinds as that kind. All else that would change is refused with its path.
   */
  readonly value: Schema
  /** Fields whose value at most one row can have. An array in it names fields whose combination is unique. */
  readonly unique?: ReadonlyArray<Unique>
  /**
   * Fields to find rows by: `["email", ["user", "createdAt"]]` are two indexes, the second one on two fields. On a cluster, add an index
   * on a date or on several fields only when the package of each program that writes the collection has `listBy`.
   *
   * `"address.city"` is a nested field, `"tags[]"` each element of an array or a Set, `"items[].sku"` a field of each element. A row
   * can have 1,000 different values in one index. Programs whose package lacks `getBy` cannot write a collection with such an index.
   */
  readonly index?: ReadonlyArray<Index>
  /**
   * For changes of the schema that old rows do not fit, such as a renamed field: append a function that makes the new stored value
   * of the old one. A row is read through those that were appended after it was written, so none can be removed, and each must give
   * the same result every time. Programs with fewer migrations are refused with `other-shape` from the first write on.
   *
   * Append `{ up, down }` instead, and rows are written in the old form until `db.upgrade`, so the older program works beside this one.
   *
   * A field that is optional or has a default needs none, and older programs go on. A read adds the defaults that a row lacks. An
   * index of such a field has the rows from before; one that an older program writes later is in it after its next update.
   */
  readonly migrations?: Migrations
}

/** Defines a collection. The store has it from the first write on, and refuses later definitions with other keys. */
export const collection = <
  const Types extends readonly [KeyPartType, ...ReadonlyArray<KeyPartType>],
  Schema extends StandardSchemaV1,
  const Unique extends IndexOn<StandardSchemaV1.InferOutput<Schema>> = never,
  const Index extends IndexOn<StandardSchemaV1.InferOutput<Schema>> = never
>(
  name: string,
  options: CollectionOptions<Types, Schema, Unique, Index>
): Collection<
  KeyOf<Types>,
  StandardSchemaV1.InferInput<Schema>,
  StandardSchemaV1.InferOutput<Schema>,
  Unique | Index,
  Unique
> => {
  const wrong = (problem: string) => errorIn(`collection ${shown(name)}`, problem)
  if (typeof name !== "string" || name === "") throw wrong("the name must be a string that is not empty")
  // Different names would be stored as the same one.
  if (!name.isWellFormed()) throw wrong("the name has a lone surrogate")
  if (typeof options !== "object" || options === null) {
    throw wrong(`the options must be an object with key and value, this is ${shown(options)}`)
  }
  const { index = [], key, migrations = [], unique = [], value, ...others } = options
  const unknown = Object.keys(others)
  if (unknown.length > 0)
    throw wrong(`unknown option ${unknown.join(", ")}; there are key, value, unique, index and migrations`)
  if (!Array.isArray(key) || key.length === 0) throw wrong("key must be an array of types, like [Number]")
  const keyTypes = key.map((type) => {
    const found = typeName(type)
    if (found === undefined) throw wrong("a part of a key is Number, String, BigInt, Boolean or Uint8Array")
    return found
  })
  if (typeof value?.["~standard"]?.validate !== "function") {
    throw wrong("value must be a Standard Schema, for example of zod; unchecked() takes any value")
  }
  checkIndexes({ name, schema: value }, unique, index)
  if (!Array.isArray(migrations) || !Array.from(migrations).every(isMigration)) {
    throw wrong(
      "migrations is an array of functions, each from a stored value to that of the next version, or of { up, down, keeps, renames }"
    )
  }
  type Input = StandardSchemaV1.InferInput<Schema>
  type Output = StandardSchemaV1.InferOutput<Schema>
  // The compiler does not see that a schema has the types that are inferred from it.
  return {
    name,
    keyTypes,
    schema: value as unknown as StandardSchemaV1<Input, Output>,
    unique,
    index,
    migrations: [...migrations]
  }
}

/** A schema that accepts every value, for programs that check their data elsewhere. */
export const unchecked = <Value>(): StandardSchemaV1<Value, Value> => ({
  "~standard": { version: 1, vendor: "reefkv", validate: (value) => ({ value: value as Value }) }
})
