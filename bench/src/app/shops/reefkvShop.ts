/** The shop on ReefKV's collections. */
import { z } from "zod"
import { importReefkv, importSql } from "../importReefkv.ts"
import type { Task } from "../Task.ts"
import { firstAmount, type Order, orderSchema, range, smallTableRowsOf } from "./orders.ts"
import { type OpenShop, present, type Shop } from "./Shop.ts"

/** The first query of a large table waits for its whole build. */
const buildTimeoutMs = 3_600_000

/** The package of an older checkout refuses a newer option. */
const ifSupported = <A>(define: () => A): A | undefined => {
  try {
    return define()
  } catch (error) {
    if (String(error).includes("unknown option")) return undefined
    throw error
  }
}

export const reefkvShop = async (task: Task): Promise<OpenShop> => {
  const { collection, openDatabase, queue } = await importReefkv(task)
  const byCustomer = ["customer", "createdAt"] as const
  const highestTotal = [{ on: "total", reverse: true }] as const
  const value = task.system === "reefkv-trim" ? orderSchema.extend({ city: z.string().trim() }) : orderSchema
  const shape = { key: [String], value, unique: ["number"] } as const
  const orders = collection("orders", { ...shape, index: [byCustomer, "status"] })
  const ordersWithCity = collection("orders", { ...shape, index: [byCustomer, "status", "city"] })
  const amounts = (name: string) => collection(name, { key: [Number], value: z.object({ amount: z.number() }) })
  const accounts = amounts("accounts")
  const prices = amounts("prices")
  const stocks = amounts("stocks")
  const grouped = ifSupported(() => collection("stocks", { key: [Number], value: stocks.schema, groupCommit: true }))
  const mails = queue("mails", { value: z.object({ order: z.string() }) })

  return async () => {
    const db = await openDatabase({ isolation: "serializable" })
    const filterInProgram = async (totalMin: number) => {
      const found: Array<Order> = []
      for await (const [, order] of db.in(orders).list()) if (order.total >= totalMin) found.push(order)
      return found
    }
    const rowsFrom = (totalMin: number) => db.in(orders).list({ where: (order) => order.total >= totalMin })
    const filter = async (totalMin: number) => (await rowsFrom(totalMin).toArray()).map(([, order]) => order)
    const page: Shop["page"] = async (offset) => {
      const { rows, total } = await db.in(orders).list({ offset, limit: 20 }).page({ total: true })
      return { orders: rows.map(([, order]) => order), total }
    }
    const slicedPage: Shop["page"] = async (offset) => {
      const rows = await db
        .in(orders)
        .list({ limit: offset + 20 })
        .toArray()
      return { orders: rows.slice(offset).map(([, order]) => order), total: await db.in(orders).count() }
    }
    return {
      create: async () => {
        for (const table of [accounts, prices, stocks]) {
          await db
            .in(table)
            .putMany(range(0, smallTableRowsOf(task.size)).map((id) => [[id], { amount: firstAmount }] as const))
        }
      },
      load: (rows) => db.in(orders).insertMany(rows.map(([id, order]) => [[id], order] as const)),
      // The package of an older checkout has no `load`.
      ...("load" in db.in(orders) && {
        stream: (rows) => db.in(orders).load(Iterator.from(rows).map(([id, order]) => [[id], order] as const))
      }),
      get: (id) => db.in(orders).get(id),
      getEach: (ids) =>
        db.transaction(async (tx) => {
          const found: Array<Order | undefined> = []
          for (const id of ids) found.push(await tx.in(orders).get(id))
          return found
        }),
      getByNumber: async (number) => (await db.in(orders).getBy("number", number))?.[1],
      newest: async (customer) => {
        const rows = await db.in(orders).by(byCustomer, [customer], { reverse: true, limit: 20 }).toArray()
        return rows.map(([, order]) => order)
      },
      count: () => db.in(orders).count(),
      countByStatus: (status) => db.in(orders).by("status", status).count(),
      // The package of an older checkout has no `page`.
      page: "page" in db.in(orders).list() ? page : slicedPage,
      countByCity: (city) => db.in(ordersWithCity).by("city", city).count(),
      filter,
      filterInProgram,
      ...("sum" in db.in(orders).list() && {
        largest: () => db.in(orders).list({ sort: highestTotal, limit: 20 }).values(),
        revenue: () => db.in(orders).list().sum("total"),
        revenueByCity: () =>
          db
            .in(orders)
            .list()
            .groupBy(({ city }) => ({ city }), { sum: ["total"], sort: highestTotal })
      }),
      startSearch: async () => {
        const tables = [{ collection: orders, search: ["address", "note"] }]
        const module = await importSql(task)
        await using sql = ifSupported(() => module?.openSql(db, tables, { directory: `${task.dataDirectory}/sql` }))
        await sql?.ready()
        return sql !== undefined
      },
      openSql: async () => {
        const sql = (await importSql(task))?.openSql(db, [orders], { timeoutMs: buildTimeoutMs })
        if (sql === undefined) return undefined
        return {
          filter: (totalMin) => sql`select * from orders where total >= ${totalMin}`,
          revenueByCity: () => sql<{ count: number; total: number }>`select city, count(*) as count, sum(total) as total
          from orders group by city order by 3 desc, city`
        }
      },
      ...("find" in db.in(orders) && {
        find: (total) => db.in(orders).find({}, { from: { total } }).values(),
        adminList: async ({ customer, status }) => {
          const optional = { customer, status }
          const found = db.in(orders).find({}, { optional, sort: [{ on: "createdAt", reverse: true }], limit: 25 })
          const { rows, total } = await found.page({ total: true })
          return { orders: rows.map(([, order]) => order), total }
        }
      }),
      insert: (id, order) => db.in(orders).insert([id], order),
      put: (id, order) => db.in(orders).put([id], order),
      setStatus: (id, status) => db.in(orders).update([id], (order) => ({ ...present(order), status })),
      checkout: (id, order, user, product) =>
        db.transaction(async (tx) => {
          const account = present(await tx.in(accounts).get(user))
          const price = present(await tx.in(prices).get(product))
          const stock = present(await tx.in(stocks).get(product))
          await tx.in(accounts).put([user], { amount: account.amount - price.amount })
          await tx.in(stocks).put([product], { amount: stock.amount - 1 })
          await tx.in(orders).insert([id], order)
          await tx.in(mails).send({ order: id })
        }),
      stock: async (product) => present(await db.in(stocks).get(product)).amount,
      restock: (product) => db.in(stocks).update([product], (stock) => ({ amount: present(stock).amount + 1 })),
      ...(grouped && {
        restockGrouped: (product) => db.in(grouped).update([product], ({ amount }) => ({ amount: amount + 1 }))
      }),
      addCityIndex: () => db.indexed(ordersWithCity),
      clear: () => db.in(orders).clear(),
      createRanking: () => {
        const players = db.in(
          collection("players", { key: [Number], value: z.object({ score: z.number() }), index: ["score"] })
        )
        return {
          setScores: (scores) => players.putMany(scores.map((score, id) => [[id], { score }] as const)),
          top: async (limit) =>
            (await players.listBy("score", { reverse: true, limit }).toArray()).map(([, { score }]) => score),
          count: () => players.listBy("score").count()
        }
      },
      close: () => db.close()
    }
  }
}
