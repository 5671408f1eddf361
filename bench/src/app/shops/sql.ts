/** What the shops on SQLite and Postgres have in common. drizzle's builders differ by dialect, so each has its own statements. */

import { and, type Column, eq, type SQL, sql } from "drizzle-orm"
import { firstAmount, type Order, orderSchema, range, smallTableRowsOf } from "./orders.ts"
import type { AdminFilters } from "./Shop.ts"

interface ColumnTypes {
  readonly date: string
  readonly json: string
  readonly serial: string
}

const amountsSql = (table: string, size: number): string => `
  create table ${table} (id integer primary key, amount integer not null);
  insert into ${table} values ${range(0, smallTableRowsOf(size)).map((id) => `(${id}, ${firstAmount})`)};`

export const createSql = ({ date, json, serial }: ColumnTypes, size: number): string => `
  create table orders (
    id text primary key, number text not null unique, customer text not null, status text not null,
    "createdAt" ${date} not null, total integer not null, city text not null, address text not null,
    note text not null, items ${json} not null);
  create index by_customer on orders (customer, "createdAt");
  create index by_status on orders (status);
  create table mails (id ${serial} primary key, due ${date} not null, body ${json} not null);
  create index by_due on mails (due);
  ${["accounts", "prices", "stocks"].map((table) => amountsSql(table, size)).join("")}`

export const cityIndexSql = "create index by_city on orders (city)"

export type OrderRow = Order & { readonly id: string }

/** Checks the order, as a collection does. */
export const rowOf = (id: string, order: Order): OrderRow => ({ id, ...orderSchema.parse(order) })

export const key = sql.placeholder("key")

export const orderPlaceholders = {
  id: sql.placeholder("id"),
  number: sql.placeholder("number"),
  customer: sql.placeholder("customer"),
  status: sql.placeholder("status"),
  createdAt: sql.placeholder("createdAt"),
  total: sql.placeholder("total"),
  city: sql.placeholder("city"),
  address: sql.placeholder("address"),
  note: sql.placeholder("note"),
  items: sql.placeholder("items")
}

export const mailPlaceholders = { due: sql.placeholder("due"), body: sql.placeholder("body") }

/** The types of drizzle's `set` take a placeholder only within SQL. */
export const newValue = sql`${sql.placeholder("value")}`

export const sumOfTotals = sql`sum(total)`.mapWith(Number)

/** The filters differ from call to call, so the statements of the admin list are not prepared. */
export const adminWhere = (
  orders: Record<keyof AdminFilters, Column>,
  { customer, status }: AdminFilters
): SQL | undefined =>
  and(customer === undefined ? undefined : eq(orders.customer, customer), status && eq(orders.status, status))

export const pageRows = 1000

/** Reads all orders in pages, by their ids. */
export const filterPages = async (
  pageAfter: (id: string) => ReadonlyArray<OrderRow> | Promise<ReadonlyArray<OrderRow>>,
  totalMin: number
): Promise<ReadonlyArray<Order>> => {
  const found: Array<Order> = []
  for (let lastId: string | undefined = ""; lastId !== undefined;) {
    const page: ReadonlyArray<OrderRow> = await pageAfter(lastId)
    found.push(...page.filter(({ total }) => total >= totalMin))
    lastId = page.at(-1)?.id
  }
  return found
}
