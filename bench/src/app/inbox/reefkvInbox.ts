/** The inbox on a collection, with the indexes that `explain` advises for its pages. */
import { z } from "zod"
import { importReefkv } from "../importReefkv.ts"
import type { Task } from "../Task.ts"
import { type Inbox, pageSize, type Ticket, tenant } from "./Inbox.ts"

const value = z.object({
  org: z.string(),
  id: z.int(),
  status: z.string(),
  priority: z.int(),
  tags: z.array(z.string()),
  createdAt: z.date(),
  activeAt: z.date(),
  subject: z.string()
})

const sorts = {
  priority: [{ on: "priority", reverse: true }, "createdAt"],
  activity: [{ on: "activeAt", reverse: true }]
} as const

export const reefkvInbox = async (task: Task, all: ReadonlyArray<Ticket>): Promise<Inbox> => {
  const { collection, openDatabase } = await importReefkv(task)
  const index = [
    ["org", "status", "activeAt"],
    ["org", "status", "priority", "createdAt"],
    ["org", "tags[]", "activeAt"],
    ["org", "tags[]", "status", "activeAt"]
  ] as const
  const db = await openDatabase()
  const tickets = db.in(collection("tickets", { key: [String, Number], keyFields: ["org", "id"], value, index }))
  await tickets.load(all)
  return {
    page: async ({ by, statuses, tags = [] }) => {
      const [tag, ...more] = tags
      const options = {
        ...(statuses && { anyOf: { status: statuses } }),
        // Only the row that needs `allOf` names it, so that the other rows also run on a release without it.
        ...(more.length > 0 && { allOf: { "tags[]": more } }),
        optional: { "tags[]": tag }
      }
      const list = tickets.find({ org: tenant }, { ...options, sort: sorts[by], limit: pageSize })
      const { rows, total } = await list.page({ total: true })
      return { ids: rows.map(([, { id }]) => id), total }
    },
    close: () => db.close()
  }
}
