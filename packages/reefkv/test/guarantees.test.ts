/** Promises of the guides on collections and deploys, with the guides' own examples. */
import { expect, test } from "bun:test"
import { z } from "zod"
import { collection, open, unchecked } from "../src/index.ts"

test("a cursor needs no escaping in a URL", async () => {
  await using db = await open()
  const rows = db.in(collection("rows", { key: [String], value: unchecked<{ name: string }>(), index: ["name"] }))
  const names = ["???>>>", "a&b=c/+ %#", "ÿÿÿ", "😀"]
  for (const name of names) await rows.put(name, { name })
  for (let limit = 1; limit < names.length; limit++) {
    for (const list of [rows.list({ limit }), rows.listBy("name", { limit, reverse: true })]) {
      expect((await list.page()).cursor).toMatch(/^[\w.~-]+$/)
    }
  }
})

test("both versions write after a nested optional field is removed, and its value stays until a put leaves it out", async () => {
  await using db = await open()
  const address = z.object({ city: z.string() })
  const withFax = address.extend({ fax: z.string().optional() })
  const older = db.in(collection("shops", { key: [Number], value: z.object({ address: withFax }) }))
  const newer = db.in(collection("shops", { key: [Number], value: z.object({ address }) }))
  for (const id of [1, 2]) await older.put(id, { address: { city: "Oslo", fax: "7" } })
  await newer.update(1, (shop) => ({ address: { ...shop.address, city: "Lima" } }))
  await newer.update(2, () => ({ address: { city: "Kyiv" } }))
  expect(await older.list().values()).toEqual([{ address: { city: "Lima", fax: "7" } }, { address: { city: "Kyiv" } }])
  await newer.put(1, { address: { city: "Rome" } })
  expect(await older.get(1)).toEqual({ address: { city: "Rome" } })
})

test("a preview reads with a new generated default, and a rollback keeps the stored ones", async () => {
  await using db = await open({ onEvent: () => {} })
  const user = z.object({ name: z.string() })
  const value = user.extend({ createdAt: z.date().default(() => new Date()) })
  const older = db.in(collection("users", { key: [Number], value: user }))
  const newer = db.in(collection("users", { key: [Number], value }))
  await older.put(1, { name: "Ada" })
  expect((await newer.get(1))?.createdAt).toBeDate()
  expect(await older.get(1)).toEqual({ name: "Ada" })
  await newer.put(2, { name: "Bob", createdAt: new Date(7) })
  await older.update(2, () => ({ name: "Rob" }))
  expect(await newer.get(2)).toEqual({ name: "Rob", createdAt: new Date(7) })
})

test("the older version refuses to update a row beyond its constraint, and loses nothing", async () => {
  await using db = await open()
  const upTo = (length: number) =>
    db.in(collection("users", { key: [Number], value: z.object({ name: z.string().max(length), visits: z.int() }) }))
  await upTo(9).put(1, { name: "Grace", visits: 0 })
  await expect(upTo(3).update(1, (user) => ({ ...user, visits: 1 }))).rejects.toMatchObject({ reason: "invalid-value" })
  expect(await upTo(9).get(1)).toEqual({ name: "Grace", visits: 0 })
})

test("a price is converted as the table in the guide on deploys says", async () => {
  await using db = await open({ onEvent: () => {} })
  const value = z.object({ name: z.string(), price: z.number().transform((euros) => euros * 100) })
  const items = db.in(collection("items", { key: [Number], value }))
  const priceAfter = async (key: number, write: (row: z.output<typeof value>) => Promise<unknown>) => {
    await items.clear()
    await items.put(1, { name: "tea", price: 4.5 })
    await write((await items.get(1)) ?? expect.unreachable())
    return (await items.get(key))?.price
  }
  expect(await priceAfter(1, (row) => items.put(1, { ...row, name: "chai" }))).toBe(450)
  expect(await priceAfter(1, () => items.patch(1, { price: 450 }))).toBe(45_000)
  expect(await priceAfter(1, (row) => items.put(1, row, { fresh: true }))).toBe(45_000)
  expect(await priceAfter(2, (row) => items.put(2, row))).toBe(450)
  expect(await priceAfter(2, (row) => items.put(2, { ...row }))).toBe(45_000)
  expect(await priceAfter(1, (row) => items.patch(1, { price: 5 }).then(() => items.put(1, { ...row })))).toBe(45_000)
})
