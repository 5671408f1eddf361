/** What a program can do with the rows of a collection: in a transaction, in a snapshot, or directly. */
import type { SignalOptions } from "@reefkv/client"
import type { CollectionError } from "../../errors/errors.ts"
import type { KeyPart, PrefixOf } from "../../format/key.ts"
import type { Duration } from "../../time/duration.ts"
import type { IndexName, NullIn, ValueAt } from "../definitions/IndexOn.ts"
import type { IndexFields } from "../definitions/indexEntries.ts"
import type { Given, GivenBound, GivenKey, GivenKeys, GivenPrefix } from "./arguments.ts"
import type { Equalities, QueryList, QueryOptions, WritableQueryList } from "./find.ts"
import type { FindOptions, IndexListOptions, KeyRange, List, ListOptions, WritableList } from "./List.ts"
import type { Joined, JoinOptions, SortOptions } from "./reports.ts"

export interface PutOptions {
  /**
   * The time until the row expires, such as `"30s"`, `"5m"`, `"1.5h"` or `"7d"`. By default the row does not expire.
   */
  readonly ttl?: Duration
  /** Replaces the whole row, without keeping the stored fields that the schema does not declare. */
  readonly fresh?: boolean
}

export interface LoadOptions extends PutOptions, SignalOptions {
  /**
   * Replaces existing rows. A row with a generated id never replaces a row. By default an existing key rejects with
   * `exists`.
   */
  readonly overwrite?: boolean
  /** Called after each commit, with the number of rows that are written so far. A returned promise is awaited. */
  readonly onProgress?: ((written: number) => unknown) | undefined
}

export interface CopyOptions<Key extends ReadonlyArray<KeyPart>, Prefix = PrefixOf<Key>, Bound = Prefix>
  extends KeyRange<Key, Prefix, Bound> {
  /** Also replaces the rows that already exist in this collection. By default existing rows are kept. */
  readonly overwrite?: boolean
}

/** The values of all fields, or of the first fields: `[] | [string] | [string, Date]`. */
export type ValuesOf<Value, Fields, Null = never, Absent = never> = Fields extends readonly [infer First, ...infer Rest]
  ?
      | readonly []
      | readonly [
          Exclude<ValueAt<Value, First>, undefined> | Null | (undefined extends ValueAt<Value, First> ? Absent : never),
          ...ValuesOf<Value, Rest, Null, null>
        ]
  : readonly []

/** A value for each of the fields. */
type AllValuesOf<Value, Fields> = { readonly [I in keyof Fields]: NonNullable<ValueAt<Value, Fields[I]>> }

/**
 * Selects a type by the number of fields of an index. Unlike a conditional type, a lookup is also resolved in a
 * function that is generic in the field.
 */
type Arity<F> = F extends string ? "one" : "several"

/**
 * A value in the index `F` on one field or path. The first member of the union is needed by functions that are generic
 * in the row type.
 */
type OneValue<Output, F> = NonNullable<Output[F & keyof Output]> | NonNullable<ValueAt<Output, F>>

/** What `getBy` takes for the index `F`. */
type UniqueValue<Output, F> = { one: OneValue<Output, F>; several: AllValuesOf<Output, F> }[Arity<F>]

/** The type of the value that a search accepts for the index `F`. `Field` is the union of all indexes. */
export type SearchValue<Output, Field, F> = {
  one: OneValue<Output, F> | NullIn<Field, F>
  several: ValuesOf<Output, F, NullIn<Field, F>>
}[Arity<F>]

/** A value or null for each of the fields. */
type EachValueOf<Value, Fields, Null> = Fields extends readonly [infer First, ...infer Rest]
  ? readonly [Exclude<ValueAt<Value, First>, undefined> | Null, ...EachValueOf<Value, Rest, Null>]
  : readonly []

/** One of the values that `byAny` takes for the index `F`. */
type AnyValue<Output, Field, F> = {
  one: OneValue<Output, F> | NullIn<Field, F>
  several: EachValueOf<Output, F, NullIn<Field, F>>
}[Arity<F>]

/** The list of values that `byAny` accepts. `& object` rules out a string, which is iterable too. */
type AnyValues<Output, Field, F> = Iterable<AnyValue<Output, Field, F>> & object

/** The options of `listBy` for the index `F`. */
type ListByOptions<Key, Output, Field, F> = {
  one: IndexListOptions<OneValue<Output, F> | NullIn<Field, F>, Key, Output>
  several: IndexListOptions<ValuesOf<Output, F, NullIn<Field, F>>, Key, Output> & {
    readonly prefix?: ValuesOf<Output, F, NullIn<Field, F>>
  }
}[Arity<F>]

export interface TableReader<
  Key extends ReadonlyArray<KeyPart>,
  Output,
  Field extends IndexFields,
  Unique extends IndexFields = Field
> {
  /**
   * Returns the value of the row, or undefined if there is no such row. `get("ada", 1)` and `get(["ada", 1])` are the
   * same.
   */
  get(...key: Key): Promise<Output | undefined>
  get(key: GivenKey<Key>): Promise<Output | undefined>
  /**
   * Returns the milliseconds until the row expires, by the database's clock. Returns undefined if the row has no TTL or
   * does not exist. A live query runs again when the row changes or expires, and not while the time counts down.
   */
  expiresIn(...key: Key): Promise<number | undefined>
  expiresIn(key: GivenKey<Key>): Promise<number | undefined>
  /** Returns a value or undefined for each key, in the order of `keys`. */
  getMany(keys: GivenKeys<Key>): Promise<Array<Output | undefined>>
  /**
   * Returns a copy of each object, with the row whose key is in its field `on`: `join(issues, { on: "assigneeId", as: "assignee" })`.
   * The new field is undefined if the key is null or missing, or if there is no such row. Each different key is read once, and
   * the objects with that key share the row.
   */
  join<Row extends object, const As extends string>(
    rows: ReadonlyArray<Row>,
    options: JoinOptions<Key, Row, As>
  ): Promise<Array<Joined<Row, As, Output>>>
  /**
   * Lists the rows that meet all conditions, in the order of `sort` and then of their keys. ReefKV picks the index:
   * `find({ studioId }, { optional: { status }, from: { startsAt: monday }, sort: ["startsAt"], limit: 25 })`. It throws if a
   * value of `equals` is undefined. The answer never depends on the indexes.
   */
  find(equals: Equalities<Output>, options?: QueryOptions<Key, Output>): QueryList<Key, Output>
  /** Lists the rows in the order of their keys. */
  list(
    options?: ListOptions<Key, Output, GivenPrefix<Key>, GivenBound<Key>> & SortOptions<Key, Output>
  ): List<Key, Output>
  /** Counts the rows in the range, like `list(range).count()`. */
  count(range?: KeyRange<Key, GivenPrefix<Key>, GivenBound<Key>>): Promise<number>
  /**
   * Returns the key and value of the row that has this value in a unique index: `getBy("email", "ada@x.org")`. For an
   * index on several fields, give a value for each field: `getBy(["team", "name"], [7, "Ada"])`.
   */
  getBy<const F extends IndexName<Unique>>(
    field: F,
    value: UniqueValue<Output, F>
  ): Promise<readonly [key: Key, value: Output] | undefined>
  /**
   * Lists the rows that have this value in an indexed field or path, in the order of their keys:
   * `by("address.city", "Oslo")`. `by("tags[]", "x")` lists each row that has this element once. For an index on
   * several fields, give values for all fields or for the first ones: `by(["user", "createdAt"], ["ada"])`.
   */
  by<const F extends IndexName<Field>>(
    field: F,
    value: SearchValue<Output, Field, F>,
    options?: FindOptions<Key, Output> & SortOptions<Key, Output>
  ): List<Key, Output>
  /**
   * Lists the rows that have any of these values, each once and in the order of their keys: `byAny("author", [3, 7])`. It
   * takes up to 1,000 different values. For an index on several fields, each value is an array with a value for each field.
   */
  byAny<const F extends IndexName<Field>>(
    field: F,
    values: AnyValues<Output, Field, F>,
    options?: FindOptions<Key, Output> & SortOptions<Key, Output>
  ): List<Key, Output>
  /**
   * Lists rows in the order of an index, and then of their keys. For example,
   * `listBy("createdAt", { reverse: true, limit: 20 })` lists the 20 newest rows. An index on several fields also takes
   * `prefix`: `listBy(["user", "createdAt"], { prefix: ["ada"], from: ["ada", monday] })`.
   *
   * With an index on an array, each row appears once, at the position of its lowest element between `from` and `to`.
   * This also applies with `reverse`.
   */
  listBy<const F extends IndexName<Field>>(
    field: F,
    options?: ListByOptions<Key, Output, Field, F> & SortOptions<Key, Output>
  ): List<Key, Output>
}

export interface WatchOptions<Key extends ReadonlyArray<KeyPart>, Prefix = PrefixOf<Key>> extends SignalOptions {
  /** Watches only the rows whose keys begin with these parts. */
  readonly prefix?: Prefix
  /**
   * Returns the changes after this revision. Pass the `revision` of a change or the timestamp of a snapshot. By default
   * the watch starts now.
   */
  readonly since?: bigint
}

export type RowChange<Key, Value> = {
  readonly key: Key
  /**
   * The revision of this change. Pass it as `since` to resume after the change. Resuming in the middle of a
   * transaction's changes repeats all changes of that transaction.
   */
  readonly revision: bigint
  /**
   * Set if the row does not fit the definition, for example because an older program has written it. It is the error
   * that `get` throws for the row, and `value` then need not have its type.
   */
  readonly error?: CollectionError
} & ({ readonly type: "put"; readonly value: Value } | { readonly type: "delete"; readonly value: undefined })

/** Yields every committed change once, in commit order. The watch ends when you leave the loop or abort `signal`. */
export interface RowWatch<Key, Value> extends AsyncIterable<RowChange<Key, Value>> {
  /** Resolves with the revision after which the watch begins. */
  readonly ready: Promise<bigint>
}

/**
 * Reads and writes the rows of a collection. Every write validates the value with the schema, stores the schema's
 * output and updates the indexes, all in one transaction. The methods reject with CollectionError or KvError.
 */
export interface Table<
  Key extends ReadonlyArray<KeyPart>,
  Input,
  Output,
  Field extends IndexFields,
  Unique extends IndexFields = Field,
  New = never
> extends TableReader<Key, Output, Field, Unique> {
  find(equals: Equalities<Output>, options?: QueryOptions<Key, Output>): WritableQueryList<Key, Input, Output>
  list(
    options?: ListOptions<Key, Output, GivenPrefix<Key>, GivenBound<Key>> & SortOptions<Key, Output>
  ): WritableList<Key, Input, Output>
  by<const F extends IndexName<Field>>(
    field: F,
    value: SearchValue<Output, Field, F>,
    options?: FindOptions<Key, Output> & SortOptions<Key, Output>
  ): WritableList<Key, Input, Output>
  byAny<const F extends IndexName<Field>>(
    field: F,
    values: AnyValues<Output, Field, F>,
    options?: FindOptions<Key, Output> & SortOptions<Key, Output>
  ): WritableList<Key, Input, Output>
  listBy<const F extends IndexName<Field>>(
    field: F,
    options?: ListByOptions<Key, Output, Field, F> & SortOptions<Key, Output>
  ): WritableList<Key, Input, Output>
  /**
   * Creates the row, or replaces its value and its expiry time. Stored fields that the schema does not declare are kept,
   * unless you pass `fresh`.
   */
  put(key: GivenKey<Key>, value: Given<Input>, options?: PutOptions): Promise<void>
  /** Works like `put`, but rejects with `exists` if a row with this key exists. */
  insert(key: GivenKey<Key>, value: Given<Input>, options?: PutOptions): Promise<void>
  /**
   * Replaces the row's value with the result of `change`, and returns the new value. Returns undefined if there is no
   * such row. The row keeps its expiry time. `change` cannot wait for other calls of the transaction, because a
   * transaction runs its writes one at a time.
   *
   * The schema validates the whole value. The call is refused if the schema would change a stored field that `change`
   * has left alone, unless the field is computed.
   */
  update(key: GivenKey<Key>, change: (value: Output) => Given<Input>): Promise<Output | undefined>
  /**
   * Inserts a row whose key is in its `keyFields`, and returns the stored value. With `generate`, you can leave out the
   * last of these fields. Rejects with `exists` if the key is taken. Without `keyFields`, use `insert`.
   */
  create(value: Given<New>, options?: PutOptions): Promise<Output>
  /**
   * Works like `create` for each value, and returns the stored values in the same order. Writes all rows or none, with
   * the limits of `insertMany`. The `position` of a CollectionError is the index of the bad value.
   */
  createMany(values: Iterable<Given<New>>, options?: PutOptions): Promise<Array<Output>>
  /**
   * Works like `update`, but creates a missing row, for which `change` gets undefined. The row keeps its expiry time,
   * unless you pass `ttl`.
   */
  upsert(key: GivenKey<Key>, change: (value: Output | undefined) => Given<Input>, options?: PutOptions): Promise<Output>
  /**
   * Replaces the given fields, and returns the new value. Returns undefined if there is no such row. The other fields
   * are kept as in an `update`, but may violate the schema's constraints. A nested object is replaced as a whole.
   *
   * A field that is undefined, or that the schema does not know, is refused. To remove a field, use `update`.
   */
  patch(key: GivenKey<Key>, fields: Given<Partial<Input>>): Promise<Output | undefined>
  /**
   * Lets the row expire after `ttl` from now, or never if `ttl` is null. The value stays as it is stored. Returns false
   * if there is no such row.
   */
  expire(key: GivenKey<Key>, ttl: Duration | null): Promise<boolean>
  /** Deletes the row. Returns false if there was no such row. */
  delete(...key: Key): Promise<boolean>
  delete(key: GivenKey<Key>): Promise<boolean>
  /**
   * Writes all rows or none, in one transaction that must end within `timeoutMs`. The limits are 100,000 rows and 64
   * MiB.
   */
  putMany(rows: Iterable<readonly [key: GivenKey<Key>, value: Given<Input>]>, options?: PutOptions): Promise<void>
  /** Works like `putMany`, but rejects with `exists` if a row with one of the keys exists. */
  insertMany(rows: Iterable<readonly [key: GivenKey<Key>, value: Given<Input>]>, options?: PutOptions): Promise<void>
  /** Deletes all of these rows or none, up to 100,000. Returns the number of rows that existed. */
  deleteMany(keys: GivenKeys<Key>): Promise<number>
  /**
   * Deletes the rows in the range, or all rows, and returns their number. Outside a transaction it deletes page by
   * page, so an error can leave a part of the rows deleted. A collection that has references to it is cleared in one
   * transaction, of up to 100,000 rows.
   */
  clear(range?: KeyRange<Key, GivenPrefix<Key>, GivenBound<Key>>): Promise<number>
  /**
   * Copies the rows of a table of any database or snapshot as they are stored, with their expiry times, and returns the
   * number of copied rows. Migrations and indexes apply, but the schema does not check or transform the rows. Rows of
   * another collection keep the defaults that a read of the source gives them. Outside a transaction it copies page by
   * page, so an error can leave a part of the rows copied.
   */
  copyFrom(
    source: Pick<TableReader<Key, unknown, never>, "getMany">,
    options?: CopyOptions<Key, GivenPrefix<Key>, GivenBound<Key>>
  ): Promise<number>
}

/**
 * An input row of `load`: a key-value pair, or a value alone. Without `keyFields`, `New` is `never`, so only the pair
 * is allowed.
 */
type LoadedRow<Key extends ReadonlyArray<KeyPart>, Input, New> =
  readonly [key: GivenKey<Key>, value: Given<Input>] | Given<New>

/** Reads, writes and watches the rows of a collection outside a transaction. */
export interface LiveTable<
  Key extends ReadonlyArray<KeyPart>,
  Input,
  Output,
  Field extends IndexFields,
  Unique extends IndexFields = Field,
  New = never
> extends Table<Key, Input, Output, Field, Unique, New> {
  /**
   * Writes any number of rows in their order, in many transactions and with bounded memory. Returns their number.
   * A row is `[key, value]`, or a value alone if the collection has `keyFields`. With `generate`, a value without an id
   * gets one.
   *
   * A bad row, or an error of the source, rejects with a CollectionError whose `position` is the index of that row.
   * Exactly the rows before it are written. An abort rejects with the reason of `signal`, and keeps the rows that
   * `onProgress` has reported.
   */
  load(
    rows: Iterable<LoadedRow<Key, Input, New>> | AsyncIterable<LoadedRow<Key, Input, New>>,
    options?: LoadOptions
  ): Promise<number>
  /**
   * Watches the changes of rows. The watch continues after a lost connection or the failure of a store. It rejects with
   * `too-old` if the changes after `since` are already deleted. An expired row appears as a delete, about a minute
   * after it expires.
   */
  watch(options?: WatchOptions<Key, GivenPrefix<Key>>): RowWatch<Key, Output>
}
