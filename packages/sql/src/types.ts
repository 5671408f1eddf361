/** The public types of `reefkv/sql`. */
import type { StandardSchemaV1 } from "@standard-schema/spec"

/**
 * The type of a column. A `json` column holds JSON text. In an `any` column, each value is converted according to its
 * own type.
 */
export type ColumnType = "string" | "number" | "integer" | "bigint" | "boolean" | "date" | "json" | "any"

export interface SqlCollection {
  readonly name: string
  readonly schema: StandardSchemaV1
}

export interface SqlTable {
  readonly collection: SqlCollection
  /**
   * The types of fields for which the schema states none, or false to leave a field out. If the table has no fields at
   * all, the column `value` holds the whole value.
   */
  readonly columns?: Readonly<Record<string, ColumnType | false>>
  /** Indexes that only the copy has, beside those of the collection. */
  readonly index?: ReadonlyArray<string | ReadonlyArray<string>>
  /** The columns of the FTS5 table `NAME_search`, which shares the `rowid` of the table. */
  readonly search?: ReadonlyArray<string>
  /**
   * The FTS5 tokenizer for `search`, with its options: `unicode61`, `ascii`, `porter` or `trigram`. The default is
   * `unicode61 remove_diacritics 2`.
   */
  readonly tokenize?: string
}

export interface SearchWordsOptions {
  /** Each word also matches the longer words that begin with it. */
  readonly prefix?: boolean | undefined
}

export interface SqlStatement {
  readonly sql: string
  readonly params?: ReadonlyArray<unknown>
}

export interface SqlResult {
  readonly columns: ReadonlyArray<string>
  readonly rows: Array<Array<unknown>>
}

export interface SqlOptions {
  /**
   * Keeps the copy, unencrypted, in this private directory. The next start compares each row with the database, and
   * writes only the differences. By default the copy is temporary.
   */
  readonly directory?: string | undefined
  /**
   * The timeout of a query in milliseconds, including its wait for a build. The default is the database's `timeoutMs`.
   */
  readonly timeoutMs?: number | undefined
}

export interface SqlCallOptions {
  /** The call fails with `deadline` after this many milliseconds. A build or a running statement continues. */
  readonly timeoutMs?: number | undefined
  /** The call fails with `closed` when this signal is aborted. A build or a running statement continues. */
  readonly signal?: AbortSignal | undefined
}

export interface SqlReadyOptions extends SqlCallOptions {
  /**
   * For this many milliseconds after the call, a cluster that does not answer is no error, and an interrupted build
   * starts again. By default, `ready` fails when an ordinary read times out.
   */
  readonly retryForMs?: number | undefined
}

export interface Sql extends AsyncDisposable {
  /** Runs one SELECT. The values in `${}` are bound as parameters. `in (${list})` takes an array or a Set. */
  <Row = Record<string, unknown>>(text: TemplateStringsArray, ...params: ReadonlyArray<unknown>): Promise<Array<Row>>
  /**
   * Runs all statements on one snapshot. The returned `timestamp` can be passed to `db.snapshot` to read the same
   * state.
   */
  batch(
    statements: ReadonlyArray<SqlStatement>,
    options?: SqlCallOptions
  ): Promise<{ results: Array<SqlResult>; timestamp: bigint }>
  /** Builds all tables and search indexes ahead of the first query. It has no timeout unless `options` sets one. */
  ready(options?: SqlReadyOptions): Promise<void>
  /** Frees the copy, and fails waiting queries with `closed`. Closing the database does this too. */
  close(): Promise<void>
}
