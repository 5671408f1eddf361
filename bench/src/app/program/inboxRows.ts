/** The suite `inbox`: pages of 25 tickets with their total, from one tenant of a help desk. */
import { type Page, pageSize, pages, ticketsOf } from "../inbox/Inbox.ts"
import { reefkvInbox } from "../inbox/reefkvInbox.ts"
import { isReefkv } from "../suites.ts"
import type { Task } from "../Task.ts"
import { Meter } from "./Meter.ts"

export const measureInbox = async (task: Task): Promise<void> => {
  const meter = new Meter(task)
  const open = isReefkv(task.system) ? reefkvInbox : (await import("../inbox/postgresInbox.ts")).postgresInbox
  const inbox = await open(task, ticketsOf(task.size))
  const read = async (page: Page): Promise<number> => {
    const { ids, total } = await inbox.page(page)
    return ids.reduce((sum, id, at) => sum + id * (pageSize - at), total)
  }
  const rows = Object.keys(pages) as ReadonlyArray<keyof typeof pages>
  const wanted = rows.filter((row) => meter.wants(row))
  // Without this, the first row would pay for compiling the code that all rows share.
  for (let i = 0; i < 50 * task.scale; i++) for (const row of wanted) await read(pages[row])
  for (const row of wanted) await meter.repeat(row, { calls: 150, callers: 1, call: () => read(pages[row]) })
  await inbox.close()
}
