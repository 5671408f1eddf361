/** A container that takes orders until SIGTERM, and prints each one that was acknowledged. */
import { setTimeout as sleep } from "node:timers/promises"
import { collection, open, unchecked } from "../../../packages/reefkv/src/index.ts"

export const orders = collection("orders", { key: [String], value: unchecked<{ by: string }>(), index: ["by"] })

if (import.meta.main) {
  const [directory, name, backup, callers] = process.argv.slice(2)
  const db = await open(directory, { backup: { ...JSON.parse(backup), restoreIfEmpty: true } })
  process.once("SIGTERM", () => db.close().then(() => process.exit()))
  console.log(`ready with ${await db.in(orders).count()} orders`)
  setInterval(() => {}, 1_000)
  let count = 0
  const call = async () => {
    for (;;) {
      const id = `${name}-${count++}`
      const order = db.transaction(async (tx) => {
        await tx.in(orders).put([id], { by: name })
        await tx.add(["orders"], 1n)
      })
      console.log(
        await order.then(
          () => `acknowledged ${id} ${Date.now()}`,
          ({ message, reason }) => `${reason} ${message}`
        )
      )
      await sleep(25)
    }
  }
  await Promise.all(Array.from({ length: Number(callers) }, call))
}
