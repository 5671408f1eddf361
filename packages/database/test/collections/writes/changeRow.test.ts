/** `upsert`, `patch`, `expire` and `expiresIn`. */
import { afterEach, beforeEach, expect, test } from "bun:test"
import type { StandardSchemaV1 } from "@standard-schema/spec"
import * as v from "valibot"
import { z } from "zod"
import { notOnTikv } from "../../../../../tests/product/tikv/target.ts"
import { type VirtualStore, virtualStore } from "../../../../../tests/product/virtualStore.ts"
import { collection, type Database, unchecked } from "../../../../reefkv/src/index.ts"

let world: VirtualStore
let db: Database
beforeEach(async () => {
  world = await virtualStore()
  db = world.process()
})
afterEach(() => world.close())

const itemsOf = (value: StandardSchemaV1, options = {}) => collection("items", { key: [Number], value, ...options })
const raw = itemsOf(unchecked())
const cents = z.number().transform(Math.round)
const item = z.strictObject({ price: cents, stock: z.number(), note: z.string().optional() })
const items = collection("items", { key: [Number], value: item, unique: ["stock"] })
const minutesLeft = async (id: number) => Math.round(((await db.in(raw).expiresIn(id)) ?? Number.NaN) / 60_000)

test("upsert creates a row, and then keeps its unchanged parts, unknown fields and TTL", async () => {
  const restock = (old?: z.output<typeof item>) => ({ price: old?.price ?? 499.9, stock: (old?.stock ?? 0) + 1 })
  const table = db.in(items)
  expect(await table.upsert([1], restock, { ttl: "5m" })).toEqual({ price: 500, stock: 1 })
  await db.in(raw).patch([1], { plan: "paid" })
  await Promise.all([table.upsert([1], restock), world.process().in(items).upsert([1], restock)])
  expect([await db.in(raw).get(1), await minutesLeft(1)]).toEqual([{ price: 500, stock: 3, plan: "paid" }, 5])
  expect(await table.upsert([1], restock, { ttl: "9m", fresh: true })).toEqual({ price: 500, stock: 4 })
  expect(await minutesLeft(1)).toBe(9)

  world.block(600_000)
  expect(await table.upsert([1], restock)).toEqual({ price: 500, stock: 1 })
  expect([await table.expiresIn(1), (await db.checkIndexes(items)).faults]).toEqual([undefined, 0])
  expect(await table.get(1)).toEqual({ price: 500, stock: 1 })
})

test("a promise is refused, and does not replace a row with the schema's defaults", async () => {
  const table = db.in(itemsOf(z.object({ stock: z.number().default(0), note: z.string().optional() })))
  const row = { stock: 5, note: "kept" }
  await table.put([1], row)
  const later = async () => ({ ...row, stock: 6 })
  const failing = () => Promise.reject(new Error("not unhandled"))
  for (const change of [later, failing]) {
    await expect(table.update([1], change)).rejects.toThrow("the function of update must be synchronous")
    await expect(table.upsert([1], change)).rejects.toThrow("the function of upsert must be synchronous")
    await expect(table.list().update(change)).rejects.toThrow("the function of update must be synchronous")
    await expect(db.in(raw).update([1], change)).rejects.toThrow("the function of update must be synchronous")
    await expect(table.upsert([1], change, { fresh: true })).rejects.toThrow("the value is a promise")
    await expect(table.put([1], change())).rejects.toThrow("the value is a promise")
  }
  await expect(table.load([[[2], later()]])).rejects.toThrow("the value is a promise")
  expect(await table.list().values()).toEqual([row])
})

const inValibot = v.object({
  price: v.pipe(v.number(), v.transform(Math.round)),
  stock: v.number()
})
const opaque: StandardSchemaV1 = { "~standard": { ...inValibot["~standard"], vendor: "other" } }
test.each([
  ["zod", item],
  ["valibot", inValibot],
  ["another library", opaque]
])("a patch changes only its fields: %s", async (_, schema) => {
  await db.in(raw).put([1], { price: 500, stock: 1, plan: "paid" }, { ttl: "5m" })
  const table = db.in(itemsOf(schema))
  expect(await table.patch([1], { stock: 2 })).toEqual({ price: 500, stock: 2 })
  expect(await table.patch([1], { price: 7.2 })).toEqual({ price: 7, stock: 2 })
  expect(await db.in(raw).get(1)).toEqual({ price: 7, stock: 2, plan: "paid" })
  await expect(table.patch([1], { stokc: 3 })).rejects.toMatchObject({ reason: "invalid-value", field: "stokc" })
  await expect(table.patch([1], { stock: undefined })).rejects.toThrow("stock is undefined in the patch")
  expect([await table.patch([2], { stock: 1 }), await minutesLeft(1)]).toEqual([undefined, 5])
})

test("a patch may copy an object whose fields the schema computes or drops", async () => {
  const amounts = z.object({ count: z.number(), price: z.number(), total: z.number().optional() })
  const line = amounts.transform((one) => ({ ...one, total: one.count * one.price }))
  const card = z.object({ kind: z.literal("card"), last: z.string() })
  const payment = z.discriminatedUnion("kind", [card, z.object({ kind: z.literal("cash") })])
  const carts = db.in(itemsOf(z.object({ line, payment, tip: cents, note: z.string() })))
  await carts.put([1], { line: { count: 1, price: 2 }, payment: { kind: "card", last: "1234" }, tip: 1, note: "" })
  const row = await carts.get(1)
  const fields = { line: { ...row.line, count: 3 }, payment: { ...row.payment, kind: "cash" } }
  expect(await carts.patch([1], fields)).toEqual({
    ...row,
    line: { count: 3, price: 2, total: 6 },
    payment: { kind: "cash" }
  })
})

test("a patch is taken at the call, and must fit the row", async () => {
  await db.in(raw).putMany([
    [[1], {}],
    [[2], "text"]
  ])
  const fields = { tags: ["a"] }
  const patching = db.in(raw).patch([1], fields)
  fields.tags.push("later")
  expect(await patching).toEqual({ tags: ["a"] })
  await expect(db.in(raw).patch([2], fields)).rejects.toThrow("a row that is an object")
  await expect(db.in(raw).patch([1], (() => fields) as never)).rejects.toThrow("needs a plain object")

  const pet = z.discriminatedUnion("is", [
    z.object({ is: z.literal("cat") }),
    z.object({ is: z.literal("dog"), barks: z.boolean() })
  ])
  const pets = db.in(itemsOf(pet))
  await pets.put([3], { is: "cat" })
  await expect(pets.patch([3], { barks: true })).rejects.toMatchObject({ field: "barks" })
  expect(await pets.patch([3], { is: "dog", barks: true })).toEqual({ is: "dog", barks: true })
})

test("expire changes only the expiry, also of a row that the schema would refuse", async () => {
  const table = db.in(items)
  await db.in(raw).putMany(
    [1, 2].map((stock) => [[stock], { stock, price: "odd" }]),
    { ttl: "1m" }
  )
  await db.indexed(items)
  const watch = table.watch()
  await watch.ready
  const changes = watch[Symbol.asyncIterator]()
  const found = [await table.expire([1], null), await table.expire([2], "10m"), await table.expire([3], "1m")]
  expect(found).toEqual([true, true, false])
  expect((await changes.next()).value).toMatchObject({ type: "put", key: [1], value: { price: "odd" } })
  await changes.return?.()
  await expect(table.expire([1], undefined as never)).rejects.toThrow("null for no expiry")

  // The deletion of expired rows passes the old expiry time.
  await world.clock.pause(180_000)
  expect([await table.expiresIn(1), await minutesLeft(2), await table.listBy("stock").count()]).toEqual([
    undefined,
    7,
    2
  ])
  expect((await db.checkIndexes(items)).faults).toBe(0)
  world.block(600_000)
  expect([await table.expire([2], null), await table.count()]).toEqual([false, 1])
})

test("expiresIn sees the earlier calls of its transaction, and stands still in a snapshot", async () => {
  await db.in(raw).put([1], "a")
  const inOrder = db.transaction((tx) => Promise.all([tx.in(raw).expire([1], "1m"), tx.in(raw).expiresIn([1])]))
  expect(await inOrder).toEqual([true, 60_000])
  const snapshot = db.snapshot()
  const leftMs = await snapshot.in(raw).expiresIn(1)
  world.block(5_000)
  expect([await snapshot.in(raw).expiresIn(1), leftMs !== undefined]).toEqual([leftMs, true])
})

notOnTikv("a change arrives a second later")(
  "a live query of expiresIn runs when the expiry changes, and when the row expires",
  async () => {
    await db.in(raw).put([1], "a", { ttl: "5s" })
    const seen: Array<number | undefined> = []
    for await (const leftMs of db.live((q) => q.in(raw).expiresIn(1))) {
      if (seen.push(leftMs && Math.ceil(leftMs / 1_000)) === 1) await db.in(raw).expire([1], "20s")
      if (leftMs === undefined) break
    }
    expect(seen).toEqual([5, 20, undefined])
  }
)
