/** The twelve consistency conditions of TPC-C's clause 3.3.2, and three that compare the rows with what the terminals were told. */
import type { Kind, Tables } from "./Warehouse.ts"

const sum = <A>(rows: Array<A>, of: (row: A) => number) => rows.reduce((total, row) => total + of(row), 0)
const grouped = <A>(rows: Array<A>, keyOf: (row: A) => Array<number>) => {
  const groups = Map.groupBy(rows, (row) => keyOf(row).join())
  return (...key: Array<number>) => groups.get(key.join()) ?? []
}

/** Returns the names of the broken conditions. */
export const brokenIn = (t: Tables, first: Tables, committed: Record<Kind, number>): Array<string> => {
  const inDistrict = <A extends { d: number }>(rows: Array<A>) => grouped(rows, ({ d }) => [d])
  const [orders, waiting, lines, history] = [
    inDistrict(t.orders),
    inDistrict(t.newOrder),
    inDistrict(t.line),
    inDistrict(t.history)
  ]
  const [linesOf, waitingOf] = [grouped(t.line, ({ d, o }) => [d, o]), grouped(t.newOrder, ({ d, o }) => [d, o])]
  const [ordersOf, paymentsOf] = [grouped(t.orders, ({ c, d }) => [d, c]), grouped(t.history, ({ c, d }) => [d, c])]
  const amount = (row: { amount: number }) => row.amount
  const owed = (d: number, c: number) =>
    sum(
      ordersOf(d, c)
        .flatMap(({ o }) => linesOf(d, o))
        .filter((row) => row.deliveredAt !== null),
      amount
    )
  const quantity = (row: { quantity: number }) => row.quantity
  const conditions = {
    1: t.warehouse[0]!.ytd === sum(t.district, (row) => row.ytd),
    2: t.district.every(({ d, nextOrder }) =>
      [orders(d), waiting(d)].every((rows) => rows.length === 0 || rows.at(-1)!.o === nextOrder - 1)
    ),
    3: t.district.every(({ d }) => waiting(d).every((row, at, rows) => row.o === rows[0]!.o + at)),
    4: t.district.every(({ d }) => sum(orders(d), (row) => row.lines) === lines(d).length),
    5: t.orders.every(({ carrier, d, o }) => (carrier === null) === (waitingOf(d, o).length === 1)),
    6: t.orders.every((row) => row.lines === linesOf(row.d, row.o).length),
    7: t.orders.every(({ carrier, d, o }) =>
      linesOf(d, o).every((row) => (row.deliveredAt === null) === (carrier === null))
    ),
    8: t.warehouse[0]!.ytd === sum(t.history, amount),
    9: t.district.every(({ d, ytd }) => ytd === sum(history(d), amount)),
    10: t.customer.every(({ balance, c, d }) => balance === owed(d, c) - sum(paymentsOf(d, c), amount)),
    // As written, 11 holds only before the first delivery. So the deliveries are counted in.
    11:
      t.orders.length - t.newOrder.length ===
      first.orders.length - first.newOrder.length + sum(t.customer, (row) => row.deliveries),
    12: t.customer.every(({ balance, c, d, paid }) => balance + paid === owed(d, c)),
    "acknowledged orders": t.orders.length - first.orders.length === committed.newOrder,
    "acknowledged payments": t.history.length - first.history.length === committed.payment,
    "sold stock": sum(t.stock, (row) => row.ytd) === sum(t.line, quantity) - sum(first.line, quantity)
  }
  return Object.entries(conditions).flatMap(([name, holds]) => (holds ? [] : [name]))
}
