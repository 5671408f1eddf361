/** The shop on Postgres, through drizzle and a pool of ten connections. */
import { count, desc, eq, gt, gte, sql } from "drizzle-orm"
import { drizzle, type NodePgDatabase } from "drizzle-orm/node-postgres"
import { integer, jsonb, pgTable, text, timestamp } from "drizzle-orm/pg-core"
import pg from "pg"
import { postgresLogin, type Task } from "../Task.ts"
import type { Order, Status } from "./orders.ts"
import { type AdminFilters, type OpenShop, present } from "./Shop.ts"
import {
  adminWhere,
  cityIndexSql,
  createSql,
  filterPages,
  key,
  mailPlaceholders,
  newValue,
  orderPlaceholders,
  pageRows,
  rowOf,
  sumOfTotals
} from "./sql.ts"

const orders = pgTable("orders", {
  id: text().notNull(),
  number: text().notNull(),
  customer: text().notNull(),
  status: text().$type<Status>().notNull(),
  createdAt: timestamp().notNull(),
  total: integer().notNull(),
  city: text().notNull(),
  address: text().notNull(),
  note: text().notNull(),
  items: jsonb().$type<Order["items"]>().notNull()
})
const mails = pgTable("mails", { due: timestamp(), body: jsonb() })
const amounts = (name: string) => pgTable(name, { id: integer().notNull(), amount: integer().notNull() })
const accounts = amounts("accounts")
const prices = amounts("prices")
const stocks = amounts("stocks")

const statementsOn = (db: NodePgDatabase) => {
  const all = () => db.select().from(orders)
  const counted = () => db.select({ rows: count() }).from(orders)
  const amount = (table: typeof stocks) => db.select().from(table).where(eq(table.id, key))
  const setAmount = (table: typeof stocks, value = newValue) =>
    db.update(table).set({ amount: value }).where(eq(table.id, key))
  return {
    byId: all().where(eq(orders.id, key)).prepare("byId"),
    byNumber: all().where(eq(orders.number, key)).prepare("byNumber"),
    newest: all().where(eq(orders.customer, key)).orderBy(desc(orders.createdAt)).limit(20).prepare("newest"),
    count: counted().prepare("count"),
    countByStatus: counted().where(eq(orders.status, key)).prepare("countByStatus"),
    countByCity: counted().where(eq(orders.city, key)).prepare("countByCity"),
    filter: all().where(gte(orders.total, key)).prepare("filter"),
    page: all().where(gt(orders.id, key)).orderBy(orders.id).limit(pageRows).prepare("page"),
    atOffset: all().orderBy(orders.id).limit(20).offset(key).prepare("atOffset"),
    adminPage: (filters: AdminFilters) =>
      all().where(adminWhere(orders, filters)).orderBy(desc(orders.createdAt)).limit(25),
    adminTotal: (filters: AdminFilters) => counted().where(adminWhere(orders, filters)),
    largest: all().orderBy(desc(orders.total), orders.id).limit(20).prepare("largest"),
    revenue: db.select({ total: sumOfTotals }).from(orders).prepare("revenue"),
    revenueByCity: db
      .select({ city: orders.city, count: count(), total: sumOfTotals })
      .from(orders)
      .groupBy(orders.city)
      .orderBy(desc(sumOfTotals), orders.city)
      .prepare("revenueByCity"),
    insert: db.insert(orders).values(orderPlaceholders).prepare("insert"),
    setStatus: db.update(orders).set({ status: newValue }).where(eq(orders.id, key)).prepare("setStatus"),
    account: amount(accounts).prepare("account"),
    price: amount(prices).prepare("price"),
    stock: amount(stocks).prepare("stock"),
    setAccount: setAmount(accounts).prepare("setAccount"),
    setStock: setAmount(stocks).prepare("setStock"),
    restock: setAmount(stocks, sql`amount + 1`).prepare("restock"),
    send: db.insert(mails).values(mailPlaceholders).prepare("send")
  }
}
type Statements = ReturnType<typeof statementsOn>

const attemptsMax = 100

/** A serialization failure or a deadlock. drizzle wraps the errors of the driver. */
const isConflict = (error: unknown): boolean =>
  error instanceof pg.DatabaseError
    ? error.code === "40001" || error.code === "40P01"
    : error instanceof Error && isConflict(error.cause)

/** Not drizzle's `transaction`, in which each statement would be built again. */
const transactionsOn = (pool: pg.Pool) => {
  const byClient = new WeakMap<pg.PoolClient, Statements>()
  return async (body: (statements: Statements) => Promise<void>): Promise<void> => {
    const client = await pool.connect()
    try {
      const statements = byClient.get(client) ?? statementsOn(drizzle(client))
      byClient.set(client, statements)
      for (let attempt = 1; ; attempt++) {
        try {
          await client.query("begin isolation level serializable")
          await body(statements)
          await client.query("commit")
          return
        } catch (error) {
          await client.query("rollback")
          if (!isConflict(error) || attempt === attemptsMax) throw error
        }
      }
    } finally {
      client.release()
    }
  }
}

const first = <Row>(rows: ReadonlyArray<Row>): Row => present(rows[0])

export const postgresShop =
  (task: Task): OpenShop =>
  () => {
    const pool = new pg.Pool({ ...postgresLogin(task), idleTimeoutMillis: 0 })
    const db = drizzle(pool)
    const statements = statementsOn(db)
    const transaction = transactionsOn(pool)
    const filter = (totalMin: number) => statements.filter.execute({ key: totalMin })
    return {
      create: () => pool.query(createSql({ date: "timestamp", json: "jsonb", serial: "serial" }, task.size)),
      load: (rows) =>
        db
          .insert(orders)
          .values(rows.map(([id, order]) => rowOf(id, order)))
          .execute(),
      afterLoad: () => pool.query("vacuum analyze"),
      get: async (id) => (await statements.byId.execute({ key: id }))[0],
      getEach: async (ids) => {
        const found: Array<Order | undefined> = []
        await transaction(async (tx) => {
          for (const [at, id] of ids.entries()) found[at] = (await tx.byId.execute({ key: id }))[0]
        })
        return found
      },
      getByNumber: async (number) => (await statements.byNumber.execute({ key: number }))[0],
      newest: (customer) => statements.newest.execute({ key: customer }),
      count: async () => first(await statements.count.execute()).rows,
      countByStatus: async (status) => first(await statements.countByStatus.execute({ key: status })).rows,
      page: async (offset) => ({
        orders: await statements.atOffset.execute({ key: offset }),
        total: first(await statements.count.execute()).rows
      }),
      countByCity: async (city) => first(await statements.countByCity.execute({ key: city })).rows,
      filter,
      find: filter,
      filterInProgram: (totalMin) => filterPages((id) => statements.page.execute({ key: id }), totalMin),
      adminList: async (filters) => ({
        orders: await statements.adminPage(filters),
        total: first(await statements.adminTotal(filters)).rows
      }),
      largest: () => statements.largest.execute(),
      revenue: async () => first(await statements.revenue.execute()).total,
      revenueByCity: () => statements.revenueByCity.execute(),
      insert: (id, order) => statements.insert.execute(rowOf(id, order)),
      setStatus: (id, status) => statements.setStatus.execute({ key: id, value: status }),
      checkout: (id, order, user, product) =>
        transaction(async (tx) => {
          const account = first(await tx.account.execute({ key: user }))
          const price = first(await tx.price.execute({ key: product }))
          const stock = first(await tx.stock.execute({ key: product }))
          await tx.setAccount.execute({ key: user, value: account.amount - price.amount })
          await tx.setStock.execute({ key: product, value: stock.amount - 1 })
          await tx.insert.execute(rowOf(id, order))
          await tx.send.execute({ due: new Date(), body: { order: id } })
        }),
      stock: async (product) => first(await statements.stock.execute({ key: product })).amount,
      restock: (product) => statements.restock.execute({ key: product }),
      addCityIndex: () => pool.query(cityIndexSql),
      clear: async () => (await db.delete(orders)).rowCount ?? 0,
      close: () => pool.end()
    }
  }
