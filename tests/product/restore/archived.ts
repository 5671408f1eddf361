import { awaitCondition } from "@reefkv/node/testing"
import { open } from "../../../packages/reefkv/src/index.ts"
import { order, orders } from "../backup/shop.ts"

/** Fills an archive with two orders. A `clear()` and a third order follow the returned time. */
export const archiveOrders = async (backup) => {
  const events = []
  await using db = await open(":memory:", { backup, onEvent: ({ type }) => events.push(type) })
  await order(db)
  await awaitCondition("the first base", () => events.find((type) => type === "backup-current"))
  await order(db)
  const at = new Date(Date.now() + 50)
  await awaitCondition("a later time", () => Date.now() > at.getTime() + 50 || undefined)
  await db.in(orders).clear()
  await order(db)
  return at
}
