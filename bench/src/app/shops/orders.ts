/** The shop's data. An order is computed from its index, so every process has the same orders and none keeps them in memory. */
import { z } from "zod"
import { scattered } from "../../process/seeded.ts"

const statuses = ["new", "paid", "packed", "sent", "done"] as const

export const orderSchema = z.object({
  number: z.string(),
  customer: z.string(),
  status: z.enum(statuses),
  createdAt: z.date(),
  total: z.number().int(),
  city: z.string(),
  address: z.string(),
  note: z.string(),
  items: z.array(z.object({ sku: z.string(), quantity: z.number().int(), cents: z.number().int() }))
})
export type Order = z.infer<typeof orderSchema>
export type Status = Order["status"]

/** The number of accounts, of prices and of stocks. A tiny run would otherwise spend most of its time on writing them. */
export const smallTableRowsOf = (size: number): number => Math.min(size, 2000)

/** Of each account, price and stock. */
export const firstAmount = 1_000_000

const ordersPerCustomer = 50

export const range = (from: number, to: number): Array<number> => Array.from({ length: to - from }, (_, i) => from + i)

/** A number below 2³² without a pattern. Within one `stream`, no two indexes get the same number. */
export const draw = (index: number, stream: number): number => scattered(index + Math.imul(stream, 0x9e3779b9))

// A table, because `toString(16)` would be a noticeable part of a read in SQLite.
const hexOfByte = range(0, 256).map((byte) => byte.toString(16).padStart(2, "0"))
const hex16 = (bits: number): string => `${hexOfByte[(bits >>> 8) & 255]}${hexOfByte[bits & 255]}`
const hex32 = (bits: number): string => hex16(bits >>> 16) + hex16(bits)

/** Has the form of a random UUID. */
export const idOf = (index: number): string => {
  const second = draw(index, 2)
  const third = draw(index, 3)
  const middle = `${hex16(second >>> 16)}-${hex16(second)}-${hex16(third >>> 16)}-${hex16(third)}`
  return `${hex32(draw(index, 1))}-${middle}${hex32(draw(index, 4))}`
}

export const numberOf = (index: number): string => `R-${draw(index, 5)}`

export const customerOf = (index: number, size: number): string =>
  `customer-${draw(index, 6) % Math.ceil(size / ordersPerCustomer)}`

export const cityOf = (index: number): string => `City ${draw(index, 8) % 500}`

/** About 300 bytes. No order begins as `done`. */
export const orderOf = (index: number, size: number): Order => ({
  number: numberOf(index),
  customer: customerOf(index, size),
  status: statuses[index % 4]!,
  createdAt: new Date(1_750_000_000_000 + index * 1001),
  total: draw(index, 7) % 100_000,
  city: cityOf(index),
  address: `${draw(index, 9) % 900} Harbour Street, second floor, flat ${index % 40}`,
  note: "Please leave the parcel with a neighbour.",
  items: [10, 11].map((stream) => ({
    sku: `sku-${draw(index, stream) % 5000}`,
    quantity: 1 + (index % 3),
    cents: 1999
  }))
})
