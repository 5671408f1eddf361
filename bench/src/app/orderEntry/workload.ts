/** The first rows (clause 4.3 of TPC-C) and the terminals' inputs (2.4 to 2.8), from a seed. */
import { seedDefault, seededRandom } from "../../process/seeded.ts"
import { districts, type Inputs, type Kind, type Tables } from "./Warehouse.ts"

export type Request = { [K in Kind]: { kind: K; input: Inputs[K] } }[Kind]

const syllables = ["BAR", "OUGHT", "ABLE", "PRI", "PRES", "ESE", "ANTI", "CALLY", "ATION", "EING"]
const lastName = (n: number) => [...String(n).padStart(3, "0")].map((digit) => syllables[Number(digit)]).join("")

export interface Workload {
  readonly firstRows: Tables
  readonly nextRequest: () => Request
}

/** TPC-C's warehouse has 30,000 orders, one for each customer, and 100,000 items. Other sizes keep these proportions. */
export const workloadOf = (orders: number): Workload => {
  const items = Math.ceil((orders * 10) / 3)
  const customers = Math.ceil(orders / districts.length)
  const names = Math.ceil(customers / 3)
  const random = seededRandom(seedDefault)
  const between = (low: number, high: number) => low + Math.floor(random() * (high - low + 1))
  // The function NURand of clause 2.1.6.
  const skewed = (mask: number, low: number, high: number) =>
    (((between(0, mask) | between(low, high)) + 42) % (high - low + 1)) + low
  const text = (low: number, high = low) =>
    String.fromCharCode(...Array.from({ length: between(low, high) }, () => between(97, 122)))
  let [payments, clock] = [0, 0]

  const population = (): Tables => {
    const t: Tables = {
      warehouse: [],
      district: [],
      customer: [],
      history: [],
      orders: [],
      newOrder: [],
      line: [],
      item: [],
      stock: []
    }
    const place = () => ({ name: text(6, 10), address: text(41, 71), tax: between(0, 2_000) })
    t.warehouse.push({ w: 1, ...place(), ytd: districts.length * customers * 1_000 })
    for (let i = 1; i <= items; i++) {
      t.item.push({ i, name: text(14, 24), price: between(100, 10_000), data: text(26, 50) })
      t.stock.push({ i, quantity: between(10, 100), infos: text(240), ytd: 0, orders: 0, data: text(26, 50) })
    }
    for (const d of districts) {
      t.district.push({ d, ...place(), ytd: customers * 1_000, nextOrder: customers + 1 })
      const buyers: Array<number> = []
      for (let c = 1; c <= customers; c++) {
        buyers.splice(between(0, buyers.length), 0, c)
        t.customer.push({
          d,
          c,
          first: text(8, 16),
          last: lastName(c <= names ? c - 1 : skewed(255, 0, names - 1)),
          address: text(57, 87),
          credit: between(1, 10) === 1 ? "BC" : "GC",
          discount: between(0, 5_000),
          balance: -1_000,
          paid: 1_000,
          payments: 1,
          deliveries: 0,
          data: text(300, 500)
        })
        t.history.push({ id: ++payments, d, c, at: 0, amount: 1_000, data: text(12, 24) })
      }
      for (const [index, c] of buyers.entries()) {
        const [o, lines, isNew] = [index + 1, between(5, 15), index >= customers * 0.7]
        t.orders.push({ d, o, c, at: 0, carrier: isNew ? null : between(1, 10), lines })
        if (isNew) t.newOrder.push({ d, o })
        for (let n = 1; n <= lines; n++) {
          const amount = isNew ? between(1, 999_999) : 0
          t.line.push({
            d,
            o,
            n,
            i: between(1, items),
            deliveredAt: isNew ? null : 0,
            quantity: 5,
            amount,
            info: text(24)
          })
        }
      }
    }
    return t
  }

  const nextRequest = (): Request => {
    const [draw, d, at] = [between(1, 100), between(1, 10), ++clock]
    const c = skewed(1_023, 1, customers)
    const who = between(1, 100) <= 60 ? lastName(skewed(255, 0, names - 1)) : c
    if (draw <= 43) return { kind: "payment", input: { id: ++payments, d, who, at, amount: between(100, 500_000) } }
    if (draw <= 47) return { kind: "orderStatus", input: { d, who } }
    if (draw <= 51) return { kind: "delivery", input: { carrier: between(1, 10), at } }
    if (draw <= 55) return { kind: "stockLevel", input: { d, below: between(10, 20) } }
    const lines = Array.from({ length: between(5, 15) }, () => ({
      i: skewed(8_191, 1, items),
      quantity: between(1, 10)
    }))
    if (between(1, 100) === 1) lines.at(-1)!.i = items + 1
    return { kind: "newOrder", input: { d, c, at, lines } }
  }
  return { firstRows: population(), nextRequest }
}
