/** What a program can do. ReefKV and SQLite both provide it, and must give the same answers. */
import type { Item, Version } from "./items.ts"

export type Key = [id: number]
export type Row = [Key, Item]
export type Column = string | (((item: Item, key: Key) => unknown) & { readonly sql: string })
export type Term = Column | { readonly on: Column; readonly reverse: boolean }
export interface Bounds<Bound> {
  readonly sort?: Array<Term>
  readonly from?: Bound
  readonly to?: Bound
  readonly reverse?: boolean
  readonly limit?: number
  readonly offset?: number
  readonly startsWith?: string
  readonly where?: (item: Item, key: Key) => boolean
  readonly cursor?: string | undefined
}
export interface Rows extends AsyncIterable<Row> {
  count(): Promise<number>
  sum(column: Column): Promise<number>
  groupBy(
    by: ((item: Item, key: Key) => object) & { readonly fields: Record<string, Column> },
    options: Record<"sum" | "min" | "max", Record<string, Column>> & { readonly sort: Array<Term> }
  ): Promise<Array<object>>
  first(): Promise<Row | undefined>
  keys(): Promise<Array<Key>>
  page(options: { total: true }): Promise<{ rows: Array<Row>; cursor: string | undefined; total: number }>
  update(change: (item: Item) => Item): Promise<number>
  patch(fields: Partial<Item>): Promise<number>
  delete(): Promise<number>
  readonly cursor: string | undefined
}
export interface Ttl {
  readonly ttl?: `${number}h`
}

export interface Items {
  get(key: Key): Promise<Item | undefined>
  getMany(keys: Array<Key>): Promise<Array<Item | undefined>>
  join<A extends { id: number | null }>(
    rows: Array<A>,
    options: { on: "id"; as: "item" }
  ): Promise<Array<A & { item: Item | undefined }>>
  getBy(field: "email", value: string): Promise<Row | undefined>
  list(options?: Bounds<Key>): Rows
  by(field: string, value: string | number | null, options?: Bounds<never>): Rows
  byAny(field: string, values: Array<string | number>, options?: Bounds<never>): Rows
  listBy(field: string, options?: Bounds<string | number>): Rows
  put(key: Key, item: Item, options?: Ttl): Promise<void>
  insert(key: Key, item: Item, options?: Ttl): Promise<void>
  putMany(rows: Array<Row>, options?: Ttl): Promise<void>
  insertMany(rows: Array<Row>, options?: Ttl): Promise<void>
  update(key: Key, change: (item: Item) => Item): Promise<Item | undefined>
  upsert(key: Key, change: (item: Item | undefined) => Item, options?: Ttl): Promise<Item>
  patch(key: Key, fields: Partial<Item>): Promise<Item | undefined>
  expire(key: Key, ttl: `${number}h` | null): Promise<boolean>
  expiresIn(key: Key): Promise<number | undefined>
  /** Only outside of a transaction. */
  load(rows: Array<Row>, options: Ttl & { readonly overwrite: boolean }): Promise<number>
  delete(key: Key): Promise<boolean>
  deleteMany(keys: Array<Key>): Promise<number>
  clear(range: Bounds<Key>): Promise<number>
}

/** A database or a transaction. */
export interface Scope {
  items(version: Version): Items
  /** Creates a row in a second collection, whose ids are serial, and returns its id. */
  createTicket(id: number | undefined): Promise<number>
  clearTickets(): Promise<number>
  add(key: [string], amount: bigint): Promise<bigint>
  total(key: [string]): Promise<bigint>
}

export interface ByteTransaction {
  put(key: string, value: string): void
  delete(key: string): void
  scan(options: { prefix: string; reverse?: boolean; limit?: number }): {
    strings(): AsyncIterable<readonly [string, string]>
  }
}

export interface Side extends Scope {
  transaction<A>(body: (tx: Scope) => Promise<A>, isolation: "serializable" | "snapshot"): Promise<A>
  byteTransaction<A>(body: (txn: ByteTransaction) => Promise<A>): Promise<A>
  /** Lets the background work run. */
  rest(): Promise<void>
  indexFaults(): Promise<number>
  passDay(): Promise<void>
  /** Closes the database, and opens it again. */
  restart(): Promise<void>
  /** Takes a base backup, runs `meanwhile`, and goes on with a restored copy. */
  restoreAfter<A>(meanwhile: () => Promise<A>): Promise<A>
}
