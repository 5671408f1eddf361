/** Calls for many rows: putMany, insertMany, deleteMany, count and clear. */
import { afterEach, beforeEach, expect, test } from "bun:test"
import { z } from "zod"
import { type VirtualStore, virtualStore } from "../../../../../tests/product/virtualStore.ts"
import { collection, type Database } from "../../../../reefkv/src/index.ts"

const users = collection("users", { key: [String, Number], value: z.object({ email: z.string() }), unique: ["email"] })
const rowsOf = (team: string, count: number) =>
  Array.from({ length: count }, (_, id): [[string, number], { email: string }] => [
    [team, id],
    { email: `${id}@${team}` }
  ])

let world: VirtualStore
let db: Database
beforeEach(async () => {
  world = await virtualStore()
  db = world.process()
})
afterEach(() => world.close())

test("rows are written, counted and deleted with their index entries", async () => {
  const table = db.in(users)
  await table.putMany(rowsOf("a", 300))
  await table.insertMany(new Map(rowsOf("b", 3)))
  await table.putMany(rowsOf("c", 2), { ttl: "1s" })
  expect([await table.count(), await table.count({ prefix: ["b"] })]).toEqual([305, 3])
  world.block(1_000)
  expect(
    await db
      .snapshot()
      .in(users)
      .count({ from: ["b"] })
  ).toBe(3)
  expect(
    await table.deleteMany([
      ["b", 0],
      ["b", 0],
      ["b", 9],
      ["c", 0]
    ])
  ).toBe(1)
  expect(await table.clear({ prefix: ["a"] })).toBe(300)
  expect(await table.listBy("email").count()).toBe(2)
  expect(await table.clear()).toBe(2)
  // Only the shape is left.
  expect(await world.store.snapshot().scan().toArray()).toHaveLength(1)
})

test("a later row of the same call sees the earlier ones", async () => {
  const table = db.in(users)
  await table.putMany([...rowsOf("a", 1), [["a", 0], { email: "new" }], [["a", 1], { email: "0@a" }]])
  expect((await table.listBy("email").toArray()).map(([[, id]]) => id)).toEqual([1, 0])
  await expect(table.insertMany([...rowsOf("b", 1), ...rowsOf("b", 1)])).rejects.toMatchObject({ reason: "exists" })
})

test("one refused row writes none, also if the transaction goes on", async () => {
  await db.transaction(async (tx) => {
    const table = tx.in(users)
    const reasonOf = (call: Promise<unknown>) => call.catch((error) => `${error.reason} ${error.key}`)
    expect(await reasonOf(table.putMany([...rowsOf("a", 20), [["b", 0], { email: "1@a" }]]))).toBe("taken b,0")
    // @ts-expect-error: the email is absent
    expect(await reasonOf(table.putMany([...rowsOf("a", 2), [["b", 1], {}]]))).toBe("invalid-value b,1")
    await table.putMany(rowsOf("c", 2))
  })
  expect(await db.in(users).count()).toBe(2)
})

test("in a transaction, clear sees its writes and is undone with it", async () => {
  await db.in(users).putMany(rowsOf("a", 20))
  const clearing = db.transaction(async (tx) => {
    await tx.in(users).putMany(rowsOf("b", 2))
    throw new Error(`${await tx.in(users).clear()} deleted, ${await tx.in(users).count()} left`)
  })
  await expect(clearing).rejects.toThrow("22 deleted, 0 left")
  expect(await db.in(users).count()).toBe(20)
})

test("get and delete take a key as put does", async () => {
  await db.in(users).putMany(rowsOf("a", 1))
  expect(await db.in(users).get(["a", 0])).toEqual({ email: "0@a" })
  // @ts-expect-error: the key has two parts
  await expect(db.in(users).get(["a"])).rejects.toThrow("too few parts for key [string, number]")
  expect(await db.in(users).delete(["a", 0])).toBe(true)
})

test("nonsense and calls that are too large are refused", async () => {
  const table = db.in(users)
  await table.putMany(rowsOf("a", 1))
  const endless = function* () {
    for (;;) yield ["a", 0] as [string, number]
  }
  const email = "x".repeat(5 * 2 ** 20)
  await expect(table.deleteMany(endless())).rejects.toThrow("deleteMany accepts at most 100000 rows")
  await expect(table.putMany(rowsOf("b", 14).map(([key]) => [key, { email }]))).rejects.toThrow(
    "at most 67108864 bytes"
  )
  await expect(table.putMany({} as never)).rejects.toThrow("putMany needs an array of [key, value]")
  await expect(table.putMany([{ email }] as never)).rejects.toThrow("a row must be [key, value]")
  await expect(table.clear({ prefix: undefined } as never)).rejects.toThrow("clear: prefix is undefined")
  await expect(table.clear(["a"] as never)).rejects.toThrow("the options must be an object")
  expect(await table.count()).toBe(1)
})
