/** Checked by the compiler alone: loops over several collections, and the results of `send`. */
import { z } from "zod"
import {
  type AnyCollection,
  collection,
  type Database,
  queue,
  type SendOptions
} from "../../packages/reefkv/src/index.ts"

const org = z.string()
const users = collection("users", {
  key: [String, Number],
  value: z.object({ org, mail: z.string() }),
  unique: ["mail"]
})
const tickets = collection("tickets", {
  key: [String, String],
  keyFields: ["org", "id"],
  generate: "uuidv7",
  value: z.object({ org, id: z.string(), user: z.number() }),
  index: [["org", "user"]],
  references: [{ on: ["org", "user"], to: users }]
})
const messages = collection("messages", { key: [String, String, Number], value: z.object({ org, text: z.string() }) })
const timers = queue("timers", { value: z.number() })

export const loops = async (db: Database, name: string, all: ReadonlyArray<AnyCollection>) => {
  for (const one of [messages, tickets, users]) {
    await db
      .in(one)
      .list({ prefix: [name] })
      .delete()
    await db.in(one).clear({ prefix: [name] })
    await db.in(one).find({ org: name }).delete()
    await db.transaction((tx) =>
      tx
        .in(one)
        .list({ prefix: [name] })
        .delete()
    )
    await db.snapshot().in(one).count()
    await db.deleteExpired(one, { prefix: [name] })
    await Promise.all([db.indexed(one), db.checkIndexes(one), db.upgrade(one), db.dropIndex(one, "org")])
    for await (const [key, value] of db.in(one).list()) {
      ;[key[0], value.org] satisfies [string, string]
      // @ts-expect-error: only users have this field
      value.mail
    }
    // @ts-expect-error: no key begins with a number
    db.in(one).list({ prefix: [1] })
    // @ts-expect-error: the value does not fit the other collections
    await db.in(one).put([name, 1], { org: name, mail: "a" })
  }
  for (const one of [users, timers]) await db.upgrade(one)
  for (const one of all)
    await db
      .in(one)
      .list({ prefix: [name] })
      .delete()
}

export const sends = async (db: Database, options: SendOptions) => {
  const { send } = db.in(timers)
  ;(await send(1, options)) satisfies string
  ;(await send(1, { id: "a", replace: true, delay: "1h" })).replaced satisfies boolean
  db.in(timers).consume(async (job) => (await job.again(2, { replace: true })).running)
  // @ts-expect-error: replace needs an id
  await send(1, { replace: true })
}
