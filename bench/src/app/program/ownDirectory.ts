import { once } from "node:events"
import { importShop } from "../shops/importShop.ts"
import { idOf } from "../shops/orders.ts"
import type { Task } from "../Task.ts"

/** Holds the directory until SIGTERM, so that the measured process is a guest. */
export const ownDirectory = async (task: Task): Promise<void> => {
  const shop = await (await importShop(task))()
  await shop.get(idOf(0))
  const stopped = once(process, "SIGTERM")
  // An idle database does not keep its process alive.
  const keepAlive = setInterval(() => {}, 60_000)
  console.log("owns the directory")
  await stopped
  clearInterval(keepAlive)
  await shop.close()
}
