/** The types of sorting, sums, groups and joins. */
import type { KeyPart } from "../../format/key.ts"
import type { PathOfType, ValueAt } from "../definitions/IndexOn.ts"

/** A value that has an order. Null and undefined come first, then bytes, strings, bigints, numbers and dates, and booleans. */
export type Sortable = KeyPart | Date | null | undefined

/** The names of the top-level fields of `Value` whose values are of this type. */
export type FieldOfType<Value, Type> = Value extends object
  ? keyof {
      [Name in keyof Value as unknown extends Value[Name] ? Name : Value[Name] extends Type ? Name : never]: unknown
    } &
      string
  : never

type FieldOrPath<Value, Type> = FieldOfType<Value, Type> | PathOfType<Value, Type>

/** The name of a field, a path such as `"price.cents"`, or a synchronous function of the row. */
export type FieldOrFunction<Key, Value, Type> = FieldOrPath<Value, Type> | ((value: Value, key: Key) => Type)

/** A field or a function to sort by. With `{ on, reverse: true }` the highest value comes first. */
export type SortTerm<Key, Value> =
  | FieldOrFunction<Key, Value, Sortable>
  | { readonly on: FieldOrFunction<Key, Value, Sortable>; readonly reverse?: boolean | undefined }

/**
 * The terms of a sort. The type is declared contravariant, like `where`, so that a table can be used in place of a
 * table with a wider row type.
 */
export interface SortTerms<in Key, in Value> extends ReadonlyArray<SortTerm<Key, Value>> {}

/** An option of `find`, `list`, `by`, `byAny` and `listBy`. */
export interface SortOptions<Key = ReadonlyArray<KeyPart>, Value = unknown> {
  /**
   * Orders the rows by these terms, and then by ascending keys: `[{ on: "priority", reverse: true }, "createdAt"]`. It applies
   * after `where`, and before `cursor`, `offset` and `limit`. Unless `find` has an index in this order, each call reads the
   * whole range, and rejects if `offset` and `limit` select more than 100,000 rows.
   * A sorted list takes no `reverse`. It can update, patch and delete only if it comes from `find`.
   */
  readonly sort?: SortTerms<Key, Value> | undefined
}

/**
 * The aggregates to compute. Either an array of field names, where each result is named after its field, or an object
 * that maps the name of each result to a field or a function.
 */
export type Aggregates<Key, Value, Type> =
  ReadonlyArray<FieldOrPath<Value, Type>> | { readonly [name: string]: FieldOrFunction<Key, Value, Type> }

/**
 * The names of the results of an aggregate option. If the option is omitted, `Given` is inferred as the whole
 * `Aggregates` union, and there are no names.
 */
type NamesOf<Given> = [readonly [], Record<string, never>] extends [Given, Given]
  ? never
  : Given extends ReadonlyArray<infer Name>
    ? Name & string
    : keyof Given & string

type ValueOf<Value, Source> = Source extends (...args: never) => infer Result
  ? Result
  : Value extends unknown
    ? ValueAt<Value, Source>
    : never

type Extremes<Value, Given> = {
  [Name in NamesOf<Given>]: NonNullable<
    ValueOf<Value, Given extends ReadonlyArray<unknown> ? Name : Given[Name & keyof Given]>
  > | null
}

type Flat<Fields> = { [Name in keyof Fields]: Fields[Name] } & {}

/** A result of `groupBy`: the fields of the group, the number of its rows, and the sums, minimums and maximums. */
export type Group<Value, By, Sum = readonly [], Min = readonly [], Max = readonly []> = Flat<
  { -readonly [Name in keyof By]-?: Exclude<By[Name], undefined> | (undefined extends By[Name] ? null : never) } & {
    [Name in NamesOf<Sum> | "count"]: number
  } & Extremes<Value, Min> &
    Extremes<Value, Max>
>

/**
 * Lets `sort` refer to aggregates that are defined by functions. The compiler checks the names in `sort` before it has
 * inferred an option that contains a function. `Naming` captures the names of such aggregates early, and `Unresolved`
 * allows these names in `sort` until their types are inferred.
 */
type Naming<Name extends PropertyKey> = Record<Name, never> & { readonly [unused]: never }
type Unresolved<Name extends PropertyKey, Sum, Min, Max> = Record<
  Exclude<Name, keyof ReadonlyArray<unknown> | NamesOf<Sum> | NamesOf<Min> | NamesOf<Max>>,
  Sortable
>
declare const unused: unique symbol

/** Works like `NoInfer`, which TypeScript lacks before version 5.4. */
type Fixed<Type> = [Type][Type extends unknown ? 0 : never]

/** The options of `groupBy`. The names of all results must differ from each other, from the group's fields and from `count`. */
export interface GroupOptions<Value, By, Sum, Min, Max, Name extends PropertyKey = never> {
  /** What to add up in each group: `["minutes"]`, or `{ cents: (line) => line.price * line.quantity }`. */
  readonly sum?: Sum | Naming<Name> | undefined
  /** The lowest value in each group, in the order of `sort`: `{ first: "day" }`. It is null if no row of the group has a value. */
  readonly min?: Min | Naming<Name> | undefined
  /** The highest value in each group: `{ longest: "minutes" }`. */
  readonly max?: Max | Naming<Name> | undefined
  /** Orders the groups by their fields and results. Ties are ordered by the groups' fields. */
  readonly sort?:
    | ReadonlyArray<SortTerm<undefined, Fixed<Group<Value, By, Sum, Min, Max> & Unresolved<Name, Sum, Min, Max>>>>
    | undefined
}

/** The options of `join`. */
export interface JoinOptions<Key extends ReadonlyArray<KeyPart>, Row, As extends string> {
  /** The field of each object that holds the key. For a key of several parts, it is an array with a field for each part. */
  readonly on:
    | (Key["length"] extends 1 ? FieldOfType<Row, Key[0] | null | undefined> : never)
    | { readonly [At in keyof Key]: FieldOfType<Row, Key[At] | null | undefined> }
  /** The name of the field that gets the row. It replaces a field with the same name. */
  readonly as: As
}

/** A result of `join`. */
export type Joined<Row, As extends string, Value> = Row extends unknown
  ? Flat<Omit<Row, As> & { [Name in As]: Value | undefined }>
  : never
