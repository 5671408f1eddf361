/** The shop on SQLite, through drizzle and better-sqlite3. */
import { join } from "node:path"
import Database from "better-sqlite3"
import { count, desc, eq, gt, gte, sql } from "drizzle-orm"
import { type BetterSQLite3Database, drizzle } from "drizzle-orm/better-sqlite3"
import { integer, sqliteTable, text } from "drizzle-orm/sqlite-core"
import type { Task } from "../Task.ts"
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

const orders = sqliteTable("orders", {
  id: text().notNull(),
  number: text().notNull(),
  customer: text().notNull(),
  status: text().$type<Status>().notNull(),
  createdAt: integer({ mode: "timestamp_ms" }).notNull(),
  total: integer().notNull(),
  city: text().notNull(),
  address: text().notNull(),
  note: text().notNull(),
  items: text({ mode: "json" }).$type<Order["items"]>().notNull()
})
const mails = sqliteTable("mails", { due: integer({ mode: "timestamp_ms" }), body: text({ mode: "json" }) })
const amounts = (name: string) => sqliteTable(name, { id: integer().notNull(), amount: integer().notNull() })
const accounts = amounts("accounts")
const prices = amounts("prices")
const stocks = amounts("stocks")

const statementsOn = (db: BetterSQLite3Database, { isKept }: { readonly isKept: boolean }) => {
  // Prepared on first use, because the tables may not exist yet.
  const statement = <Prepared>(build: () => { prepare(): Prepared }): (() => Prepared) => {
    let prepared: Prepared | undefined
    return () => {
      if (prepared === undefined || !isKept) prepared = build().prepare()
      return prepared
    }
  }
  const all = () => db.select().from(orders)
  const counted = () => db.select({ rows: count() }).from(orders)
  const amount = (table: typeof stocks) => statement(() => db.select().from(table).where(eq(table.id, key)))
  const setAmount = (table: typeof stocks, value = newValue) =>
    statement(() => db.update(table).set({ amount: value }).where(eq(table.id, key)))
  return {
    byId: statement(() => all().where(eq(orders.id, key))),
    byNumber: statement(() => all().where(eq(orders.number, key))),
    newest: statement(() => all().where(eq(orders.customer, key)).orderBy(desc(orders.createdAt)).limit(20)),
    count: statement(counted),
    countByStatus: statement(() => counted().where(eq(orders.status, key))),
    countByCity: statement(() => counted().where(eq(orders.city, key))),
    filter: statement(() => all().where(gte(orders.total, key))),
    page: statement(() => all().where(gt(orders.id, key)).orderBy(orders.id).limit(pageRows)),
    atOffset: statement(() => all().orderBy(orders.id).limit(20).offset(key)),
    adminPage: (filters: AdminFilters) =>
      all().where(adminWhere(orders, filters)).orderBy(desc(orders.createdAt)).limit(25),
    adminTotal: (filters: AdminFilters) => counted().where(adminWhere(orders, filters)),
    largest: statement(() => all().orderBy(desc(orders.total), orders.id).limit(20)),
    revenue: statement(() => db.select({ total: sumOfTotals }).from(orders)),
    revenueByCity: statement(() =>
      db
        .select({ city: orders.city, count: count(), total: sumOfTotals })
        .from(orders)
        .groupBy(orders.city)
        .orderBy(desc(sumOfTotals), orders.city)
    ),
    insert: statement(() => db.insert(orders).values(orderPlaceholders)),
    setStatus: statement(() => db.update(orders).set({ status: newValue }).where(eq(orders.id, key))),
    account: amount(accounts),
    price: amount(prices),
    stock: amount(stocks),
    setAccount: setAmount(accounts),
    setStock: setAmount(stocks),
    restock: setAmount(stocks, sql`amount + 1`),
    send: statement(() => db.insert(mails).values(mailPlaceholders))
  }
}

export const sqliteShop =
  (task: Task): OpenShop =>
  () => {
    const file = new Database(join(task.dataDirectory, "shop.sqlite"))
    // Each commit waits for the disk, as in ReefKV.
    file.pragma("journal_mode = WAL")
    file.pragma("synchronous = FULL")
    const db = drizzle(file)
    const isKept = task.system === "sqlite"
    const statements = statementsOn(db, { isKept })
    const insert = (id: string, order: Order) => statements.insert().run(rowOf(id, order))
    const filter = (totalMin: number) => statements.filter().all({ key: totalMin })
    const stock = (product: number) => present(statements.stock().get({ key: product })).amount
    return {
      create: () => file.exec(createSql({ date: "integer", json: "text", serial: "integer" }, task.size)),
      load: (rows) =>
        isKept
          ? db.transaction(() => {
              for (const [id, order] of rows) insert(id, order)
            })
          : db
              .insert(orders)
              .values(rows.map(([id, order]) => rowOf(id, order)))
              .run(),
      get: (id) => statements.byId().get({ key: id }),
      getEach: (ids) => db.transaction(() => ids.map((id) => statements.byId().get({ key: id }))),
      getByNumber: (number) => statements.byNumber().get({ key: number }),
      newest: (customer) => statements.newest().all({ key: customer }),
      count: () => present(statements.count().get()).rows,
      countByStatus: (status) => present(statements.countByStatus().get({ key: status })).rows,
      page: (offset) => ({
        orders: statements.atOffset().all({ key: offset }),
        total: present(statements.count().get()).rows
      }),
      countByCity: (city) => present(statements.countByCity().get({ key: city })).rows,
      filter,
      find: filter,
      filterInProgram: (totalMin) => filterPages((id) => statements.page().all({ key: id }), totalMin),
      adminList: (filters) => ({
        orders: statements.adminPage(filters).all(),
        total: present(statements.adminTotal(filters).get()).rows
      }),
      largest: () => statements.largest().all(),
      revenue: () => present(statements.revenue().get()).total,
      revenueByCity: () => statements.revenueByCity().all(),
      insert,
      setStatus: (id, status) => statements.setStatus().run({ key: id, value: status }),
      checkout: (id, order, user, product) =>
        db.transaction(
          () => {
            const account = present(statements.account().get({ key: user }))
            const price = present(statements.price().get({ key: product }))
            const left = stock(product)
            statements.setAccount().run({ key: user, value: account.amount - price.amount })
            statements.setStock().run({ key: product, value: left - 1 })
            insert(id, order)
            statements.send().run({ due: new Date(), body: { order: id } })
          },
          { behavior: "immediate" }
        ),
      stock,
      restock: (product) => statements.restock().run({ key: product }),
      addCityIndex: () => file.exec(cityIndexSql),
      clear: () => db.delete(orders).run().changes,
      createRanking: () => {
        file.exec(
          "create table players (id integer primary key, amount integer); create index scores on players (amount)"
        )
        const players = amounts("players")
        const top = db.select().from(players).orderBy(desc(players.amount)).limit(key).prepare()
        const counted = db.select({ rows: count() }).from(players).where(gte(players.amount, 0)).prepare()
        const replace = file.prepare("replace into players values (?, ?)")
        return {
          setScores: (scores) => db.transaction(() => scores.map((score, id) => replace.run(id, score))),
          top: (limit) => top.all({ key: limit }).map(({ amount }) => amount),
          count: () => present(counted.get()).rows
        }
      },
      close: () => file.close()
    }
  }
