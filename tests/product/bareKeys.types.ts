/** The compiler checks this file; it does not run. */
import { z } from "zod"
import {
  collection,
  type Database,
  type InputOf,
  type NewRowOf,
  type RowKeyOf,
  type RowOf
} from "../../packages/reefkv/src/index.ts"

const value = z.object({ plan: z.string().default("free"), leftAt: z.date().optional() })
const users = collection("users", { key: [String], value, index: [["plan", "leftAt"]] })
const seats = collection("seats", { key: [String, Number], value })

export const calls = async (db: Database): Promise<RowOf<typeof users> | undefined> => {
  const key: RowKeyOf<typeof seats> = ["a", 1]
  const input: InputOf<typeof seats> = {}
  await db.in(seats).put(key, input)
  await db.in(users).putMany([["a", input]])
  await db.in(users).count({ from: "a" })
  db.in(users).listBy(["plan", "leftAt"], { from: ["free", null] })
  // @ts-expect-error: a row has its default
  input satisfies RowOf<typeof seats>
  // @ts-expect-error: the key has two parts
  await db.in(seats).patch("a", {})
  // @ts-expect-error: the key is a string
  await db.in(users).getMany([1])
  // @ts-expect-error: a string is no list of keys
  await db.in(users).deleteMany("ab")
  return db.in(users).patch("a", { plan: "paid" })
}

const post = z.object({ id: z.int(), title: z.string() })
const posts = collection("posts", { key: [Number], keyFields: ["id"], generate: "serial", value: post })
export const draft: NewRowOf<typeof posts> = { title: "Notes" }
// @ts-expect-error: only the id is generated
export const untitled: NewRowOf<typeof posts> = { id: 1 }
