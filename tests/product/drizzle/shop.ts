/** The collections of the tests of results and of types. */
import { relations } from "drizzle-orm"
import { z } from "zod"
import { tablesOf } from "../../../packages/reefkv/src/drizzle.ts"
import { collection } from "../../../packages/reefkv/src/index.ts"

export const users = collection("users", {
  key: [Number],
  keyFields: ["id"],
  value: z.object({ id: z.int(), name: z.string(), vip: z.boolean().optional() })
})

export const orders = collection("orders", {
  key: [Uint8Array],
  value: z.object({
    userId: z.int(),
    cents: z.bigint(),
    weight: z.number(),
    at: z.date(),
    status: z.enum(["new", "paid"]),
    "a, (b": z.string(),
    log: z.array(z.object({ at: z.date(), cents: z.bigint(), weight: z.number() }))
  })
})

export const t = tablesOf({ users, orders })

export const schema = {
  ...t,
  ofUsers: relations(t.users, ({ many }) => ({ orders: many(t.orders) })),
  ofOrders: relations(t.orders, ({ one }) => ({
    user: one(t.users, { fields: [t.orders.userId], references: [t.users.id] })
  }))
}
