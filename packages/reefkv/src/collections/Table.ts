/** What a program can do with the rows of a collection: in a transaction, in a snapshot, or directly. */
import type { SignalOptions } from "@reefkv/client/facade"
import type { KeyPart, PrefixOf } from "@reefkv/format"
import type { Duration } from "../common/duration.ts"
import type { PathLike, ValueAt } from "./IndexOn.ts"
import type { IndexFields } from "./indexEntries.ts"

export interface KeyRange<Key extends ReadonlyArray<KeyPart>> {
  /** Only rows whose keys begin with these parts. Cannot be combined with `from` and `to`. */
  readonly prefix?: PrefixOf<Key>
  /** The first key, included; its last parts can be left out. */
  readonly from?: PrefixOf<Key>
  /** The end, not included; its last parts can be left out. */
  readonly to?: PrefixOf<Key>
}

export interface ListOptions<Key extends ReadonlyArray<KeyPart>> extends KeyRange<Key>, FindOptions {}

export interface PutOptions {
  /** How long the row exists: `"30s"`, `"5m"`, `"1.5h"`, `"7d"`. Without it the row does not expire. */
  readonly ttl?: Duration
}

export interface FindOptions {
  readonly reverse?: boolean
  readonly limit?: number
  /** Continues after the last row of an earlier list with the same options. */
  readonly cursor?: string | undefined
}

/** For an index on several fields each bound is an array that begins with the first field; its last values can be left out. */
export interface IndexListOptions<Bound> extends FindOptions {
  /** The first value, included. */
  readonly from?: Bound | undefined
  /** The end, not included. */
  readonly to?: Bound | undefined
}

/** The values of the fields, or of the first ones: `[] | [string] | [string, Date]`. */
export type ValuesOf<Value, Fields> = Fields extends readonly [infer First, ...infer Rest]
  ? readonly [] | readonly [Exclude<ValueAt<Value, First>, undefined>, ...ValuesOf<Value, Rest>]
  : readonly []

/** A value for each of the fields. */
type AllValuesOf<Value, Fields> = { readonly [I in keyof Fields]: NonNullable<ValueAt<Value, Fields[I]>> }

/** Rows in the order of their keys or of an index, read during the iteration. Each iteration reads anew. */
export interface List<Key, Value> extends AsyncIterable<readonly [key: Key, value: Value]> {
  toArray(): Promise<Array<readonly [key: Key, value: Value]>>
  /** The number of its rows. It reads them all, as some may have expired. */
  count(): Promise<number>
  /** The place after the last row that was read, for `cursor` of the next list. Undefined after the last row of all. */
  readonly cursor: string | undefined
}

export interface TableReader<
  Key extends ReadonlyArray<KeyPart>,
  Output,
  Field extends IndexFields,
  Unique extends IndexFields = Field
> {
  /** `get("ada", 1)` and `get(["ada", 1])` are the same. */
  get(...key: Key): Promise<Output | undefined>
  get(key: Key): Promise<Output | undefined>
  /** One value or undefined for each key, in the order of the keys. */
  getMany(keys: Iterable<Key>): Promise<Array<Output | undefined>>
  list(options?: ListOptions<Key>): List<Key, Output>
  /** The same as `list(range).count()`. */
  count(range?: KeyRange<Key>): Promise<number>
  /** The key and the value of the one row that has this value in a unique field: `getBy("email", "ada@x.org")`. */
  getBy<F extends Unique & string>(
    field: F,
    value: NonNullable<ValueAt<Output, F>>
  ): Promise<readonly [key: Key, value: Output] | undefined>
  /** By a unique index on several fields, with a value for each: `getBy(["team", "name"], [7, "Ada"])`. */
  getBy<const F extends Extract<Unique, ReadonlyArray<string>>>(
    fields: F,
    values: AllValuesOf<Output, F>
  ): Promise<readonly [key: Key, value: Output] | undefined>
  /** The rows whose indexed field has this value, in the order of their keys. */
  by<F extends Field & keyof Output>(field: F, value: NonNullable<Output[F]>, options?: FindOptions): List<Key, Output>
  /** The same for a path: `by("address.city", "Oslo")`. `by("tags[]", "x")` gives each row with this element once. */
  by<F extends Field & PathLike>(
    path: F,
    value: NonNullable<ValueAt<Output, F>>,
    options?: FindOptions
  ): List<Key, Output>
  /** By an index on several fields, with values for all or for the first ones: `by(["user", "createdAt"], ["ada"])`. */
  by<const F extends Extract<Field, ReadonlyArray<string>>>(
    fields: F,
    values: ValuesOf<Output, F>,
    options?: FindOptions
  ): List<Key, Output>
  /** Rows in the order of an indexed field, then of their keys. The newest 20: `listBy("createdAt", { reverse: true, limit: 20 })`. */
  listBy<F extends Field & keyof Output>(
    field: F,
    options?: IndexListOptions<NonNullable<Output[F]>>
  ): List<Key, Output>
  /** The same for a path. An index on an array gives each row once, at its lowest element between `from` and `to`, also with `reverse`. */
  listBy<F extends Field & PathLike>(
    path: F,
    options?: IndexListOptions<NonNullable<ValueAt<Output, F>>>
  ): List<Key, Output>
  /** The same for several fields: `listBy(["user", "createdAt"], { prefix: ["ada"], from: ["ada", monday] })`. */
  listBy<const F extends Extract<Field, ReadonlyArray<string>>>(
    fields: F,
    options?: IndexListOptions<ValuesOf<Output, F>> & { readonly prefix?: ValuesOf<Output, F> }
  ): List<Key, Output>
}

export interface WatchOptions<Key extends ReadonlyArray<KeyPart>> extends SignalOptions {
  /** Only rows whose keys begin with these parts. */
  readonly prefix?: PrefixOf<Key>
  /** Changes after this revision: that of a change, or the timestamp of a snapshot. Default: changes from now on. */
  readonly since?: bigint
}

export type RowChange<Key, Value> = {
  readonly key: Key
  /** Pass it as `since` to go on after this change. In the middle of a transaction, its changes are then repeated. */
  readonly revision: bigint
} & ({ readonly type: "put"; readonly value: Value } | { readonly type: "delete"; readonly value: undefined })

/** Every committed change once, in the order of the commits, until the loop is left or `signal` is aborted. */
export interface RowWatch<Key, Value> extends AsyncIterable<RowChange<Key, Value>> {
  /** The revision after which it watches. */
  readonly ready: Promise<bigint>
}

/**
 * Every write checks the value with the schema, stores what the schema gives, and changes the indexes, all in one
 * transaction. Rejects with CollectionError and KvError.
 */
export interface Table<
  Key extends ReadonlyArray<KeyPart>,
  Input,
  Output,
  Field extends IndexFields,
  Unique extends IndexFields = Field
> extends TableReader<Key, Output, Field, Unique> {
  put(key: Key, value: Input, options?: PutOptions): Promise<void>
  /** A put that rejects with `exists` if there is a row with this key. */
  insert(key: Key, value: Input, options?: PutOptions): Promise<void>
  /**
   * Replaces the value by what `change` returns, and returns the new one. Without a row it returns undefined. The row expires when
   * it would have before. `change` cannot wait for other calls of the transaction, because its writes run one after the other.
   *
   * The schema checks the whole value, and transforms only the parts that `change` has changed; these are its input. A part that
   * equals the stored one is kept. To write that same value as an input, use `put`.
   */
  update(key: Key, change: (value: Output) => Input): Promise<Output | undefined>
  /** Returns false if there was no row. */
  delete(...key: Key): Promise<boolean>
  delete(key: Key): Promise<boolean>
  /** Writes all rows or none: up to 100,000 of them and 64 MiB, in one transaction, which must end within `timeoutMs`. */
  putMany(rows: Iterable<readonly [key: Key, value: Input]>, options?: PutOptions): Promise<void>
  /** A `putMany` that rejects with `exists` if there is a row with one of the keys. */
  insertMany(rows: Iterable<readonly [key: Key, value: Input]>, options?: PutOptions): Promise<void>
  /** Deletes all or none, up to 100,000. Returns how many rows there were. */
  deleteMany(keys: Iterable<Key>): Promise<number>
  /**
   * Deletes the rows of the range, or all, and returns their number. Outside of a transaction it works in pages, so after an error
   * a part may be deleted.
   */
  clear(range?: KeyRange<Key>): Promise<number>
}

/** A table outside of a transaction. */
export interface LiveTable<
  Key extends ReadonlyArray<KeyPart>,
  Input,
  Output,
  Field extends IndexFields,
  Unique extends IndexFields = Field
> extends Table<Key, Input, Output, Field, Unique> {
  /**
   * Goes on after the loss of connections and stores. Rejects with the reason `too-old` if `since` is too long ago. The change of
   * a row that expires is its deletion, about a minute later.
   */
  watch(options?: WatchOptions<Key>): RowWatch<Key, Output>
}
