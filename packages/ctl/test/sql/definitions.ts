/** A later version of the program that has written the rows of sql.test.ts. */
import { z } from "zod"
import { collection } from "../../../reefkv/src/index.ts"

export const users = collection("users", {
  key: [Number],
  value: z.object({ title: z.string(), role: z.string().default("guest") }),
  migrations: [({ name }) => ({ title: name.toUpperCase() })]
})
export const unwritten = collection("unwritten", { key: [Number], value: z.object({ text: z.string() }) })

/** These run for each order that is read, so that a test can act in the middle of the command. */
export const hooks: { onMigration?: () => void; onTransform?: () => Promise<void> } = {}
export const orders = collection("orders", {
  key: [Number],
  value: z.looseObject({ isPaid: z.boolean().default(false) }).transform(async (order) => {
    await hooks.onTransform?.()
    return order
  }),
  migrations: [
    (order) => {
      hooks.onMigration?.()
      return order
    }
  ]
})
