/** `insertMany` reads nothing first, and programs see no difference. */
import { afterEach, beforeEach, expect, spyOn, test } from "bun:test"
import { type VirtualStore, virtualStore } from "../../../../../tests/product/virtualStore.ts"
import { StoreReader } from "../../../../client/src/txn/reads/StoreReader.ts"
import { collection, type Database, unchecked } from "../../../../reefkv/src/index.ts"

const users = collection("users", { key: [Number], value: unchecked<{ mail: string }>(), unique: ["mail"] })
const rowOf = (id: number, mail = `mail ${id}`): [[number], { mail: string }] => [[id], { mail }]
const many = Array.from({ length: 200 }, (_, i) => rowOf(100 + i))

let world: VirtualStore
let db: Database
beforeEach(async () => {
  world = await virtualStore()
  db = world.process()
  await db.in(users).insert(...rowOf(1))
})
afterEach(() => world.close())

test("new rows are inserted without a read", async () => {
  using reads = spyOn(StoreReader.prototype, "read")
  await db.in(users).insertMany(many)
  expect(reads.mock.calls.length).toBe(0)
  expect(await db.in(users).count()).toBe(1 + many.length)
  expect(await db.in(users).getBy("mail", "mail 299")).toEqual(rowOf(299))
})

test.each([
  ["a stored key", [rowOf(1, "other")], "exists", 1],
  ["a stored value", [rowOf(2, "mail 1")], "taken", 2],
  ["a key of the same call", [rowOf(100, "other")], "exists", 100],
  ["a value of the same call", [rowOf(2, "mail 100")], "taken", 2],
  ["a stored value before a key of the same call", [rowOf(2, "mail 1"), rowOf(100, "other")], "taken", 2]
])("%s is reported for the first row that has it, and nothing is written", async (_, rows, reason, id) => {
  await expect(db.in(users).insertMany([...many, ...rows])).rejects.toMatchObject({ reason, key: [id] })
  expect(await db.in(users).count()).toBe(1)
})

test("the key and the value of a deleted row can be inserted again", async () => {
  await db.in(users).delete(1)
  await db.in(users).insertMany([...many, rowOf(1)])
  expect(await db.in(users).getBy("mail", "mail 1")).toEqual(rowOf(1))
})

test("of two processes that insert the same value, one fails", async () => {
  const calls = [db, world.process()].map((one, i) =>
    one.in(users).insertMany([...many.slice(i * 100, i * 100 + 100), rowOf(2 + i, "same")])
  )
  const ends = await Promise.allSettled(calls)
  expect(ends.map((end) => (end.status === "fulfilled" ? "written" : end.reason.reason)).sort()).toEqual([
    "taken",
    "written"
  ])
  expect(await db.in(users).count()).toBe(102)
})
