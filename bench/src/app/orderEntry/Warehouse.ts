/** The tables of one warehouse, and what a system must offer. */

/**
 * As in TPC-C, `w`, `d`, `c`, `o` and `i` are the numbers of a warehouse, district, customer, order and item, and `ytd` is a total
 * for the year to date. `n` numbers an order's lines. Money is in cents, and rates are in hundredths of a percent.
 */
export interface Rows {
  warehouse: { w: number; name: string; address: string; tax: number; ytd: number }
  district: { d: number; name: string; address: string; tax: number; ytd: number; nextOrder: number }
  customer: {
    d: number
    c: number
    first: string
    last: string
    address: string
    credit: string
    discount: number
    balance: number
    paid: number
    payments: number
    deliveries: number
    data: string
  }
  history: { id: number; d: number; c: number; at: number; amount: number; data: string }
  orders: { d: number; o: number; c: number; at: number; carrier: number | null; lines: number }
  newOrder: { d: number; o: number }
  line: {
    d: number
    o: number
    n: number
    i: number
    deliveredAt: number | null
    quantity: number
    amount: number
    info: string
  }
  item: { i: number; name: string; price: number; data: string }
  stock: { i: number; quantity: number; infos: string; ytd: number; orders: number; data: string }
}
export type Tables = { [Name in keyof Rows]: Array<Rows[Name]> }

/** `who` is the number of a customer, or a last name. */
export interface Inputs {
  newOrder: { d: number; c: number; at: number; lines: Array<{ i: number; quantity: number }> }
  payment: { id: number; d: number; who: number | string; at: number; amount: number }
  orderStatus: { d: number; who: number | string }
  delivery: { carrier: number; at: number }
  stockLevel: { d: number; below: number }
}
export type Kind = keyof Inputs

export interface Warehouse {
  readonly transactions: { [K in Kind]: (input: Inputs[K]) => unknown }
  load(tables: Tables): unknown
  /** All rows, in the order of their keys. */
  dump(): Tables | Promise<Tables>
  close(): unknown
}

/** One order in a hundred ends with it, and must leave no trace. */
export class UnknownItem extends Error {}

export const districts = [1, 2, 3, 4, 5, 6, 7, 8, 9, 10]
export const middleOf = <A>(all: Array<A>): A => all[Math.ceil(all.length / 2) - 1]!
export const restocked = (left: number): number => (left >= 10 ? left : left + 91)
export const infoOf = (stock: Rows["stock"], d: number): string => stock.infos.slice((d - 1) * 24, d * 24)
export const totalOf = (cents: number, discount: number, tax: number): number =>
  Math.round(cents * (1 - discount / 1e4) * (1 + tax / 1e4))
export const notedData = ({ c, credit, d, data }: Rows["customer"], amount: number): string =>
  credit === "BC" ? `${c} ${d} ${amount}|${data}`.slice(0, 500) : data
