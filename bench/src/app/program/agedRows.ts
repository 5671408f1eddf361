/** Reads of a ranking whose scores have changed for ten minutes, which is how long ReefKV keeps old versions. */
import { importShop } from "../shops/importShop.ts"
import { draw, range } from "../shops/orders.ts"
import { present } from "../shops/Shop.ts"
import type { Task } from "../Task.ts"
import { Meter } from "./Meter.ts"

const players = 200
/** 100 a second. A size below the default makes fewer. */
const updatesMax = 60_000

export const readAged = async (task: Task): Promise<void> => {
  const meter = new Meter(task)
  const shop = await (await importShop(task))()
  const ranking = present(shop.createRanking?.())
  const updates = Math.min(updatesMax, 2 * task.size)
  for (let done = 0; done < updates; done += players)
    await ranking.setScores(range(done, done + players).map((i) => draw(i, 26)))
  const lowestOfTop = async (limit: number) => present((await ranking.top(limit)).at(-1))
  meter.report("aged-list-first", await meter.time("aged-list-first", 1, () => lowestOfTop(players)))
  await meter.repeat("aged-list", { calls: 30, callers: 1, call: () => lowestOfTop(players) })
  await meter.repeat("aged-top-20", { calls: 150, callers: 1, call: () => lowestOfTop(20) })
  await meter.repeat("aged-count", { calls: 30, callers: 1, call: () => ranking.count() })
  await shop.close()
}
