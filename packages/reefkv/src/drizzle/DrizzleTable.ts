/** The type of a collection's table. It repeats for the compiler what `layoutOf` and `cellOf` do at run time. */
import type { NewRowOf, RowKeyOf, RowOf } from "@reefkv/database"
import type { SqlCollection } from "@reefkv/sql"
import type { BuildColumns, NotNull } from "drizzle-orm"
import type { ConvertCustomConfig, SQLiteCustomColumnBuilder, SQLiteTableWithColumns } from "drizzle-orm/sqlite-core"

type InJson<T> = unknown extends T
  ? T
  : T extends Date | bigint | Uint8Array
    ? string
    : T extends string | number | boolean
      ? T
      : T extends ReadonlyMap<infer K, infer V>
        ? Array<[InJson<K>, InJson<V>]>
        : T extends ReadonlySet<infer E> | ReadonlyArray<infer E>
          ? Array<InJson<E>>
          : { [K in keyof T]: InJson<T[K]> }

/** The type of a value in a column of the type `any`, which returns the value as SQLite stores it. */
type InCell<T> = unknown extends T
  ? string | number | bigint | Uint8Array
  : T extends string | number | Uint8Array
    ? T
    : T extends boolean
      ? number
      : T extends bigint
        ? number | bigint | string
        : string

type Narrowed<T, Base> = [T] extends [Base] ? T : Base

/** Maps each type name of the option `columns` to the type that queries return for a field of the type `T`. */
export interface DataByType<T> {
  string: Narrowed<T, string>
  number: Narrowed<T, number>
  integer: Narrowed<T, number>
  bigint: bigint
  boolean: boolean
  date: Date
  json: InJson<T>
  any: InCell<T>
}

type Data<T, Type> = Type extends keyof DataByType<T>
  ? DataByType<T>[Type]
  : [T] extends [Date] | [bigint] | [Uint8Array]
    ? T
    : InJson<T>

type NotFields = string | number | bigint | boolean | Date | Iterable<unknown> | null | undefined

/** The fields of all members of a union, without index signatures. */
type NamesOf<Row> = Row extends NotFields
  ? never
  : keyof { [K in keyof Row as string extends K ? never : K]: true } & string

type FieldOf<Row, Name> = unknown extends Row
  ? unknown
  : Row extends unknown
    ? Name extends keyof Row
      ? Row[Name]
      : undefined
    : never

/** The columns for a row's value: one per field, or a single column `value` if the value has no fields. */
type Fields<Row, Named> = [NamesOf<Row> | Exclude<Named, "value">] extends [never]
  ? { value: Row }
  : { [Name in (NamesOf<Row> | Named) & string]: FieldOf<Row, Name> }

type KeyColumns<Key> = Key extends readonly [infer Only]
  ? { _key: Only }
  : { [I in keyof Key & `${number}` as `_key${I}`]: Key[I] }

/**
 * The key columns of a collection. A collection with `keyFields` needs none, because its key is among its fields. Only
 * such a collection has `create`, so `NewRowOf` is `never` for any other collection.
 */
type Keys<Of> = Of extends { readonly "~key"?: unknown; "~new"?(value: never): void }
  ? [NewRowOf<Of>] extends [never]
    ? KeyColumns<RowKeyOf<Of>>
    : unknown
  : unknown

type Builder<Name extends string, T, Type> = SQLiteCustomColumnBuilder<
  ConvertCustomConfig<Name, { data: Data<Exclude<T, null | undefined>, Type> }>
>

type Builders<Row, Types> = {
  [Name in keyof Row & string as FieldOf<Types, Name> extends false
    ? never
    : Name]: Row[Name] extends NonNullable<unknown>
    ? NotNull<Builder<Name, Row[Name], FieldOf<Types, Name>>>
    : Builder<Name, Row[Name], FieldOf<Types, Name>>
}

type CollectionIn<Given> = Extract<Given extends { collection: infer Of } ? Of : Given, SqlCollection>
type TypesIn<Given> = Given extends { columns: infer Types } ? Types : Record<never, never>
type RowIn<Given> = Fields<RowOf<CollectionIn<Given>>, keyof TypesIn<Given>> & Keys<CollectionIn<Given>>

/** The Drizzle table of a collection. Inside a JSON column, dates, bigints and bytes are strings. */
export type DrizzleTable<Name extends string, Given> = SQLiteTableWithColumns<{
  name: Name
  schema: undefined
  dialect: "sqlite"
  columns: BuildColumns<Name, Builders<RowIn<Given>, TypesIn<Given>>, "sqlite">
}>
