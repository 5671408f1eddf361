/** Order entry on SQLite, with prepared statements of better-sqlite3. Its commits wait for the disk, as ReefKV's do. */
import { join } from "node:path"
import Database from "better-sqlite3"
import type { Task } from "../Task.ts"
import {
  districts,
  infoOf,
  middleOf,
  notedData,
  type Rows,
  restocked,
  type Tables,
  totalOf,
  UnknownItem,
  type Warehouse
} from "./Warehouse.ts"

export const sqliteWarehouse = (task: Task): Warehouse => {
  const db = new Database(join(task.dataDirectory, "warehouse.db"))
  // The columns of the primary key, and then the others.
  const all = {
    warehouse: ["w", "name, address, tax, ytd"],
    district: ["d", "name, address, tax, ytd, nextOrder"],
    customer: ["d, c", "first, last, address, credit, discount, balance, paid, payments, deliveries, data"],
    history: ["id", "d, c, at, amount, data"],
    orders: ["d, o", "c, at, carrier, lines"],
    newOrder: ["d, o"],
    line: ["d, o, n", "i, deliveredAt, quantity, amount, info"],
    item: ["i", "name, price, data"],
    stock: ["i", "quantity, infos, ytd, orders, data"]
  }
  const names = Object.keys(all) as Array<keyof Rows>
  db.exec("PRAGMA journal_mode = WAL; PRAGMA synchronous = FULL")
  for (const name of names) db.exec(`CREATE TABLE ${name} (${all[name]}, PRIMARY KEY (${all[name][0]})) WITHOUT ROWID`)
  db.exec("CREATE INDEX byName ON customer (d, last, first); CREATE INDEX byCustomer ON orders (d, c, o)")
  const prepared: Record<string, Database.Statement> = {}
  const sql = <Row>(text: string) => {
    prepared[text] ??= db.prepare(text)
    return prepared[text] as Database.Statement<Array<unknown>, Row>
  }
  const inserts = Object.fromEntries(
    names.map((name) => [name, sql(`INSERT INTO ${name} VALUES (${`${all[name]}`.replace(/\w+/g, "@$&")})`)])
  ) as Record<keyof Rows, Database.Statement>
  const atomic = <I>(body: (input: I) => unknown): ((input: I) => unknown) => db.transaction(body)
  const customerOf = (d: number, who: number | string): Rows["customer"] =>
    typeof who === "number"
      ? sql<Rows["customer"]>("SELECT * FROM customer WHERE d = ? AND c = ?").get(d, who)!
      : middleOf(sql<Rows["customer"]>("SELECT * FROM customer WHERE d = ? AND last = ? ORDER BY first").all(d, who))

  const transactions: Warehouse["transactions"] = {
    newOrder: atomic(({ at, c, d, lines }) => {
      const { tax } = sql<Rows["warehouse"]>("SELECT tax FROM warehouse WHERE w = 1").get()!
      const place = sql<Rows["district"]>("UPDATE district SET nextOrder = nextOrder + 1 WHERE d = ? RETURNING *").get(
        d
      )!
      const o = place.nextOrder - 1
      const { discount } = customerOf(d, c)
      inserts.orders.run({ d, o, c, at, carrier: null, lines: lines.length })
      inserts.newOrder.run({ d, o })
      let sum = 0
      for (const [index, { i, quantity }] of lines.entries()) {
        const found = sql<Rows["item"]>("SELECT * FROM item WHERE i = ?").get(i)
        if (found === undefined) throw new UnknownItem()
        const held = sql<Rows["stock"]>("SELECT * FROM stock WHERE i = ?").get(i)!
        sql("UPDATE stock SET quantity = ?, ytd = ytd + ?, orders = orders + 1 WHERE i = ?").run(
          restocked(held.quantity - quantity),
          quantity,
          i
        )
        const amount = quantity * found.price
        inserts.line.run({ d, o, n: index + 1, i, deliveredAt: null, quantity, amount, info: infoOf(held, d) })
        sum += amount
      }
      return { o, total: totalOf(sum, discount, tax + place.tax) }
    }),
    payment: atomic(({ amount, at, d, id, who }) => {
      const house = sql<Rows["warehouse"]>("UPDATE warehouse SET ytd = ytd + ? WHERE w = 1 RETURNING *").get(amount)!
      const place = sql<Rows["district"]>("UPDATE district SET ytd = ytd + ? WHERE d = ? RETURNING *").get(amount, d)!
      const payer = customerOf(d, who)
      sql(
        "UPDATE customer SET balance = balance - ?, paid = paid + ?, payments = payments + 1, data = ? WHERE d = ? AND c = ?"
      ).run(amount, amount, notedData(payer, amount), d, payer.c)
      inserts.history.run({ id, d, c: payer.c, at, amount, data: `${house.name}    ${place.name}` })
      return payer.balance - amount
    }),
    orderStatus: atomic(({ d, who }) => {
      const { balance, c } = customerOf(d, who)
      const order = sql<Rows["orders"]>("SELECT * FROM orders WHERE d = ? AND c = ? ORDER BY o DESC LIMIT 1").get(d, c)!
      return {
        balance,
        order,
        lines: sql<Rows["line"]>("SELECT * FROM line WHERE d = ? AND o = ? ORDER BY n").all(d, order.o)
      }
    }),
    delivery: atomic(({ at, carrier }) => {
      const delivered: Array<number> = []
      for (const d of districts) {
        const { o } = sql<{ o: number | null }>("SELECT min(o) AS o FROM newOrder WHERE d = ?").get(d)!
        if (o === null) continue
        sql("DELETE FROM newOrder WHERE d = ? AND o = ?").run(d, o)
        const { c } = sql<Rows["orders"]>("UPDATE orders SET carrier = ? WHERE d = ? AND o = ? RETURNING c").get(
          carrier,
          d,
          o
        )!
        const { sum } = sql<{ sum: number }>("SELECT sum(amount) AS sum FROM line WHERE d = ? AND o = ?").get(d, o)!
        sql("UPDATE line SET deliveredAt = ? WHERE d = ? AND o = ?").run(at, d, o)
        sql("UPDATE customer SET balance = balance + ?, deliveries = deliveries + 1 WHERE d = ? AND c = ?").run(
          sum,
          d,
          c
        )
        delivered.push(o)
      }
      return delivered
    }),
    stockLevel: atomic(({ below, d }) => {
      const { nextOrder } = sql<Rows["district"]>("SELECT nextOrder FROM district WHERE d = ?").get(d)!
      return sql<{ n: number }>(
        "SELECT count(DISTINCT i) AS n FROM line JOIN stock USING (i) WHERE d = ? AND o >= ? AND o < ? AND stock.quantity < ?"
      ).get(d, nextOrder - 20, nextOrder, below)!.n
    })
  }

  return {
    transactions,
    load: db.transaction((tables: Tables) => {
      for (const name of names) for (const row of tables[name]) inserts[name].run(row)
    }),
    dump: () =>
      Object.fromEntries(
        names.map((name) => [name, sql(`SELECT * FROM ${name} ORDER BY ${all[name][0]}`).all()])
      ) as Tables,
    close: () => db.close()
  }
}
