/** One application on each store, written as the store's users would write it. */
import type { Order, Status } from "./orders.ts"

/** SQLite answers at once. A promise around each of its calls would add to its cost. */
type Answer<A> = A | Promise<A>

/** A table of players with an index on their scores. */
export interface Ranking {
  /** Gives each player the score at its position, in one commit. */
  setScores(scores: ReadonlyArray<number>): Answer<unknown>
  /** The highest scores, the highest first. */
  top(limit: number): Answer<ReadonlyArray<number>>
  /** Counts by the index. */
  count(): Answer<number>
}

export interface AdminFilters {
  readonly customer?: string
  readonly status?: Status
}

export interface Shop {
  /** Makes the tables, and fills those of accounts, prices and stocks. */
  create(): Answer<unknown>
  /** Inserts the orders in one commit. */
  load(orders: ReadonlyArray<readonly [id: string, order: Order]>): Answer<unknown>
  /** Inserts any number of orders, if the store has a call for that. */
  stream?(orders: Iterable<readonly [id: string, order: Order]>): Answer<unknown>
  /** What the store's manual recommends after a load. */
  afterLoad?(): Answer<unknown>
  get(id: string): Answer<Order | undefined>
  /** Reads the orders one after the other, in one transaction. */
  getEach(ids: ReadonlyArray<string>): Answer<ReadonlyArray<Order | undefined>>
  getByNumber(number: string): Answer<Order | undefined>
  /** The customer's newest 20 orders, the newest first. */
  newest(customer: string): Answer<ReadonlyArray<Order>>
  count(): Answer<number>
  countByStatus(status: Status): Answer<number>
  /** 20 orders in the order of their ids, and the number of all orders. */
  page(offset: number): Answer<{ readonly orders: ReadonlyArray<Order>; readonly total: number }>
  /** Needs `addCityIndex`. */
  countByCity(city: string): Answer<number>
  /** The orders with at least this total, for which there is no index. SQL's `WHERE` or the option `where` selects them. */
  filter(totalMin: number): Answer<ReadonlyArray<Order>>
  /** The same, with a condition that the store can read: `find`, or `WHERE` again. Older checkouts lack it. */
  find?(totalMin: number): Answer<ReadonlyArray<Order>>
  /** The same, but the program loops over all orders. */
  filterInProgram(totalMin: number): Answer<ReadonlyArray<Order>>
  /** The 20 orders with the highest totals, without an index. The package of an older checkout lacks this and the next two. */
  largest?(): Answer<ReadonlyArray<Order>>
  /** The sum of all totals. */
  revenue?(): Answer<number>
  /** The number of orders and the sum of their totals in each city, with the highest sum first. */
  revenueByCity?(): Answer<ReadonlyArray<{ readonly count: number; readonly total: number }>>
  /** Returns undefined if the store has no SQL. Absent if the shop's own queries are SQL. */
  openSql?(): Promise<SqlQueries | undefined>
  /** Opens a kept SQL copy with a search index, waits for it and closes it. Returns false if the package cannot keep one. */
  startSearch?(): Promise<boolean>
  /** The newest 25 orders that pass the filters, and the number of all that do. Older checkouts lack it. */
  adminList?(filters: AdminFilters): ReturnType<Shop["page"]>
  insert(id: string, order: Order): Answer<unknown>
  /** Replaces the whole order, if the store's users would save a change in that way. */
  put?(id: string, order: Order): Answer<unknown>
  setStatus(id: string, status: Status): Answer<unknown>
  /** A serializable transaction: reads an account, a price and a stock, changes two of them, inserts the order and sends a job. */
  checkout(id: string, order: Order, user: number, product: number): Answer<unknown>
  stock(product: number): Answer<number>
  /** Adds 1 to the stock. */
  restock(product: number): Answer<unknown>
  /** The same with the option `groupCommit`. */
  restockGrouped?(product: number): Answer<unknown>
  addCityIndex(): Answer<unknown>
  /** Deletes all orders, and returns their number. */
  clear(): Answer<number>
  /** Only embedded stores have it. */
  createRanking?(): Ranking
  close(): Answer<unknown>
}

export type OpenShop = () => Answer<Shop>

/** For a row that the shop has written before. */
export const present = <A>(row: A | undefined): A => {
  if (row === undefined) throw new Error("a row is missing")
  return row
}

export interface SqlQueries extends Pick<Shop, "revenueByCity"> {
  filter(totalMin: number): Answer<ReadonlyArray<unknown>>
}
