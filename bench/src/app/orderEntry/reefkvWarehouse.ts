/** Order entry on ReefKV's collections. */
import type { DatabaseTransaction } from "reefkv"
import { importReefkv } from "../importReefkv.ts"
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

export const reefkvWarehouse = async (task: Task): Promise<Warehouse> => {
  const { collection, openDatabase, unchecked } = await importReefkv(task)
  const db = await openDatabase({ isolation: "serializable" })
  const all = {
    warehouse: collection("warehouse", { key: [Number], keyFields: ["w"], value: unchecked<Rows["warehouse"]>() }),
    district: collection("district", { key: [Number], keyFields: ["d"], value: unchecked<Rows["district"]>() }),
    customer: collection("customer", {
      key: [Number, Number],
      keyFields: ["d", "c"],
      value: unchecked<Rows["customer"]>(),
      index: [["d", "last", "first"]]
    }),
    history: collection("history", { key: [Number], keyFields: ["id"], value: unchecked<Rows["history"]>() }),
    orders: collection("orders", {
      key: [Number, Number],
      keyFields: ["d", "o"],
      value: unchecked<Rows["orders"]>(),
      index: [["d", "c"]]
    }),
    newOrder: collection("newOrder", {
      key: [Number, Number],
      keyFields: ["d", "o"],
      value: unchecked<Rows["newOrder"]>()
    }),
    line: collection("line", {
      key: [Number, Number, Number],
      keyFields: ["d", "o", "n"],
      value: unchecked<Rows["line"]>()
    }),
    item: collection("item", { key: [Number], keyFields: ["i"], value: unchecked<Rows["item"]>() }),
    stock: collection("stock", { key: [Number], keyFields: ["i"], value: unchecked<Rows["stock"]>() })
  }
  const { customer, district, history, item, line, newOrder, orders, stock, warehouse } = all
  const atomic =
    <I>(body: (tx: DatabaseTransaction, input: I) => Promise<unknown>) =>
    (input: I) =>
      db.transaction((tx) => body(tx, input))
  const customerOf = async (tx: DatabaseTransaction, d: number, who: number | string) =>
    typeof who === "number"
      ? (await tx.in(customer).get(d, who))!
      : middleOf(
          await tx
            .in(customer)
            .listBy(["d", "last", "first"], { prefix: [d, who] })
            .values()
        )

  const transactions: Warehouse["transactions"] = {
    newOrder: atomic(async (tx, { at, c, d, lines }) => {
      const { tax } = (await tx.in(warehouse).get(1))!
      const place = (await tx.in(district).update([d], (row) => ({ ...row, nextOrder: row.nextOrder + 1 })))!
      const o = place.nextOrder - 1
      const { discount } = await customerOf(tx, d, c)
      await tx.in(orders).create({ d, o, c, at, carrier: null, lines: lines.length })
      await tx.in(newOrder).create({ d, o })
      let sum = 0
      for (const [index, { i, quantity }] of lines.entries()) {
        const found = await tx.in(item).get(i)
        if (found === undefined) throw new UnknownItem()
        const held = (await tx.in(stock).update([i], (row) => ({
          ...row,
          quantity: restocked(row.quantity - quantity),
          ytd: row.ytd + quantity,
          orders: row.orders + 1
        })))!
        const amount = quantity * found.price
        await tx.in(line).create({ d, o, n: index + 1, i, deliveredAt: null, quantity, amount, info: infoOf(held, d) })
        sum += amount
      }
      return { o, total: totalOf(sum, discount, tax + place.tax) }
    }),
    payment: atomic(async (tx, { amount, at, d, id, who }) => {
      const house = (await tx.in(warehouse).update([1], (row) => ({ ...row, ytd: row.ytd + amount })))!
      const place = (await tx.in(district).update([d], (row) => ({ ...row, ytd: row.ytd + amount })))!
      const payer = await customerOf(tx, d, who)
      await tx.in(customer).patch([d, payer.c], {
        balance: payer.balance - amount,
        paid: payer.paid + amount,
        payments: payer.payments + 1,
        data: notedData(payer, amount)
      })
      await tx.in(history).create({ id, d, c: payer.c, at, amount, data: `${house.name}    ${place.name}` })
      return payer.balance - amount
    }),
    orderStatus: atomic(async (tx, { d, who }) => {
      const { balance, c } = await customerOf(tx, d, who)
      const [, order] = (await tx.in(orders).by(["d", "c"], [d, c], { reverse: true }).first())!
      return {
        balance,
        order,
        lines: await tx
          .in(line)
          .list({ prefix: [d, order.o] })
          .values()
      }
    }),
    delivery: atomic(async (tx, { at, carrier }) => {
      const delivered: Array<number> = []
      for (const d of districts) {
        const [key] =
          (await tx
            .in(newOrder)
            .list({ prefix: [d] })
            .first()) ?? []
        if (key === undefined) continue
        await tx.in(newOrder).delete(key)
        const { c, o } = (await tx.in(orders).patch(key, { carrier }))!
        const lines = tx.in(line).list({ prefix: key })
        const sum = (await lines.values()).reduce((cents, row) => cents + row.amount, 0)
        await lines.patch({ deliveredAt: at })
        await tx
          .in(customer)
          .update([d, c], (row) => ({ ...row, balance: row.balance + sum, deliveries: row.deliveries + 1 }))
        delivered.push(o)
      }
      return delivered
    }),
    stockLevel: atomic(async (tx, { below, d }) => {
      const { nextOrder } = (await tx.in(district).get(d))!
      const lines = await tx
        .in(line)
        .list({ from: [d, nextOrder - 20], to: [d, nextOrder] })
        .values()
      const held = await tx.in(stock).getMany([...new Set(lines.map(({ i }) => i))].map((i) => [i]))
      return held.filter((row) => row!.quantity < below).length
    })
  }

  const names = Object.keys(all) as Array<keyof Rows>
  // `load` and `dump` treat all tables alike, so the type of one stands for all.
  const table = (name: keyof Rows) => db.in(all[name] as typeof item)
  return {
    transactions,
    load: async (tables) => {
      for (const name of names) await table(name).load(tables[name] as Tables["item"])
    },
    dump: async () =>
      Object.fromEntries(await Promise.all(names.map(async (name) => [name, await table(name).list().values()]))),
    close: () => db.close()
  }
}
