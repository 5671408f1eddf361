/** The types of lists, and of their options. */
import type { KeyPart, PrefixOf } from "../../format/key.ts"
import type { Given } from "./arguments.ts"
import type { Aggregates, FieldOrFunction, Group, GroupOptions, Sortable } from "./reports.ts"

/** A range of keys. The methods of a table also accept read-only arrays as `Prefix`. */
export interface KeyRange<Key extends ReadonlyArray<KeyPart>, Prefix = PrefixOf<Key>, Bound = Prefix> {
  /**
   * Selects the rows whose keys begin with these parts. `from` and `to` must then begin with them too. An undefined prefix
   * is refused; `[]` selects all rows.
   */
  readonly prefix?: Prefix
  /** The start of the range, inclusive. You can leave out the last parts of the key. */
  readonly from?: Bound
  /** The end of the range, exclusive. You can leave out the last parts of the key. */
  readonly to?: Bound
}

export interface FindOptions<Key = ReadonlyArray<KeyPart>, Value = unknown> {
  readonly reverse?: boolean
  readonly limit?: number
  /** Skips this many rows. With a cursor, it counts from the cursor. */
  readonly offset?: number | undefined
  /**
   * A synchronous filter. Only the rows for which it returns true are kept, before `offset` and `limit` apply. If the
   * filter throws, the call rejects with a CollectionError that has the row's key, and the thrown error as its `cause`.
   */
  readonly where?: ((value: Value, key: Key) => boolean | null | undefined) | undefined
  /**
   * The `cursor` of an earlier page. The new list continues after the last row of that page. The collection, the index,
   * the direction or `sort`, and the prefix or the values must be the same as for that page. Null and `""` start at the
   * first row.
   */
  readonly cursor?: string | null | undefined
}

export interface ListOptions<
  Key extends ReadonlyArray<KeyPart>,
  Value = unknown,
  Prefix = PrefixOf<Key>,
  Bound = Prefix
> extends KeyRange<Key, Prefix, Bound>,
    FindOptions<Key, Value> {
  /**
   * Selects the rows whose first key part begins with this text. With `prefix`, it applies to the key part after the
   * prefix.
   */
  readonly startsWith?: string | undefined
}

/**
 * The options of `listBy`. For an index on several fields, each bound is an array with a value for each field. You can
 * leave out the last values.
 */
export interface IndexListOptions<Bound, Key = ReadonlyArray<KeyPart>, Value = unknown>
  extends FindOptions<Key, Value> {
  /** The start of the range, inclusive. */
  readonly from?: Bound | undefined
  /** The end of the range, exclusive. */
  readonly to?: Bound | undefined
  /**
   * Selects the rows whose first indexed field begins with this text. With `prefix`, it applies to the field after the
   * prefix.
   */
  readonly startsWith?: (Bound extends Exclude<KeyPart, string> | Date | null ? never : string) | undefined
}

export interface Page<Key, Value> {
  readonly rows: Array<readonly [key: Key, value: Value]>
  /**
   * The position after this page. Pass it as the option `cursor` to get the next page. The cursor is safe in a URL, and
   * is undefined on the last page.
   */
  readonly cursor: string | undefined
}

/**
 * Rows in the order of their keys, of an index or of `sort`. The rows are read while you iterate, and each iteration or method reads
 * them again.
 */
export interface List<Key, Value> extends AsyncIterable<readonly [key: Key, value: Value]> {
  toArray(): Promise<Array<readonly [key: Key, value: Value]>>
  /** Returns the first row, or undefined if the list is empty. */
  first(): Promise<readonly [key: Key, value: Value] | undefined>
  /** Returns the keys of the rows. Without `where`, the values are usually not read. */
  keys(): Promise<Array<Key>>
  values(): Promise<Array<Value>>
  /**
   * Returns the rows and the cursor of the next page. With `total: true` it also counts, in the same snapshot, the rows that the
   * list has without `cursor`, `offset` and `limit`.
   */
  page<Total extends boolean = false>(options?: {
    readonly total?: Total | undefined
  }): Promise<Page<Key, Value> & (Total extends true ? { readonly total: number } : { readonly total?: undefined })>
  /**
   * Counts the rows that the list has with all of its options. Without `where` the store counts their keys, so the time grows with
   * the number of rows, but not with their size. A repeated count is usually much faster than the first one.
   */
  count(): Promise<number>
  /**
   * Adds up a field, a path, or the results of a function, over the rows of the list. It skips null and missing values, and
   * rejects any other value that is not a number. The sum of no values is 0.
   */
  sum<Field extends FieldOrFunction<Key, Value, number | null | undefined>>(field: Field): Promise<number>
  /**
   * Groups the rows of the list by the fields that `by` returns. Each result has these fields, the `count` of its rows, and the
   * results of the options: `groupBy((log) => ({ userId: log.userId }), { sum: ["minutes"], max: { last: "day" } })`. It rejects
   * if there are more than 100,000 groups.
   */
  groupBy<
    By extends Readonly<Record<string, Sortable>> | (object & Partial<Record<keyof By, Sortable>>),
    const Sum extends Aggregates<Key, Value, number | null | undefined>,
    const Min extends Aggregates<Key, Value, Sortable>,
    const Max extends Aggregates<Key, Value, Sortable>,
    Name extends PropertyKey = never
  >(
    by: (value: Value, key: Key) => By,
    options?: GroupOptions<Value, By, Sum, Min, Max, Name>
  ): Promise<Array<Group<Value, By, Sum, Min, Max>>>
  /**
   * The position after the last row that an iteration, `toArray`, `keys` or `values` has read. Pass it as the option `cursor` to
   * get the next page. It is undefined when no rows are left.
   */
  readonly cursor: string | undefined
}

/** The options of a list's `update` and `patch`. */
export interface ListWriteOptions {
  /**
   * Commits this many rows at a time, at most 5,000, so that the list can have any length. After an error, the earlier
   * batches stay, and the error's `rowsChanged` counts their rows. A transaction refuses this option.
   */
  readonly batchSize?: number | undefined
}

/**
 * A list whose rows can be updated or deleted. Each of these methods changes each row once, and returns the number of
 * changed rows.
 *
 * In a transaction, a method changes all rows or none, up to 100,000 rows. Outside a transaction, `update` and `patch`
 * are one transaction with the database's isolation, and refuse more than 5,000 rows or 64 MiB unless they get
 * `batchSize`. `delete` commits page by page there, and its error has `rowsChanged`. All three skip rows that no longer
 * match, so `where` can run more than once for a row.
 *
 * The methods refuse a bound, `where`, `limit` or `offset` that is undefined, and an undefined `sort` beside a limit, an
 * offset or a cursor. They also refuse a `from` or `to` that is outside the prefix, or whose type differs from the stored values.
 */
export interface WritableList<Key, Input, Output> extends List<Key, Output> {
  /** Works like the table's `update` for each row. */
  update(change: (value: Output) => Given<Input>, options?: ListWriteOptions): Promise<number>
  /** Works like the table's `patch` for each row. */
  patch(fields: Given<Partial<Input>>, options?: ListWriteOptions): Promise<number>
  delete(): Promise<number>
}
