/** What a program reads and writes again stays as it was stored, and new input still gets the schema's output. */
import { afterEach, beforeEach, describe, expect, setSystemTime, test } from "bun:test"
import { deepStrictEqual } from "node:assert"
import { type } from "arktype"
import { Schema as S, SchemaGetter } from "effect"
import * as v from "valibot"
import { z } from "zod"
import { z as z3 } from "zod/v3"
import { collection, type Database, open, queue, unchecked } from "../src/index.ts"

let db: Database
beforeEach(async () => {
  db = await open()
})
afterEach(() => db.close())

const toCents = (euros) => euros * 100
const itemsOf = (value, name = "items") => collection(name, { key: [Number], value })
const raw = itemsOf(unchecked())
const ofZod = (lib, object, transform = toCents) =>
  object({ name: lib.string(), price: lib.number().transform(transform), stock: lib.number() })
const ofValibot = (object) =>
  object({ name: v.string(), price: v.pipe(v.number(), v.transform(toCents)), stock: v.number() })
const ofArktype = (undeclared) =>
  type({ "+": undeclared, name: "string", price: type("number").pipe(toCents), stock: "number" })
const ofEffect = (parseOptions) => {
  const price = S.Number.pipe(S.decode({ decode: SchemaGetter.transform(toCents), encode: SchemaGetter.passthrough() }))
  return S.toStandardSchemaV1(S.Struct({ name: S.String, price, stock: S.Number }), { parseOptions })
}
const item = ofZod(z, z.object)
const libraries = Object.entries({
  zod: item,
  "strict zod": ofZod(z, z.strictObject),
  "asynchronous zod": ofZod(z, z.object, async (euros) => toCents(euros)),
  "zod 3": ofZod(z3, z3.object),
  valibot: ofValibot(v.object),
  "strict valibot": ofValibot(v.strictObject),
  arktype: ofArktype("delete"),
  "strict arktype": ofArktype("reject"),
  Effect: ofEffect({}),
  "strict Effect": ofEffect({ onExcessProperty: "error" }),
  "another library": { "~standard": { ...item["~standard"], vendor: "other" } }
})
const tea = { name: "tea", price: 500, stock: 0, plan: "paid" }
const more = (row) => ({ ...row, stock: row.stock + 1 })

describe.each(libraries)("%s", (name, schema) => {
  const items = itemsOf(schema)

  test("each way to read and write a row keeps its unknown and transformed values", async () => {
    const ways = [
      async (table) => table.put([1], more(await table.get(1))),
      async (table) => table.put([1], more(structuredClone((await table.getMany([[1]]))[0]))),
      async (table) => table.put([1], Object.assign(await table.get(1), { stock: 1 })),
      async (table) => table.put([1], more(await table.update([1], (row) => row))),
      async (table) => table.putMany((await table.list().toArray()).map(([key, row]) => [key, more(row)]))
    ]
    let stored = tea
    for (const way of ways) {
      for (const write of [() => way(db.in(items)), () => db.transaction((tx) => way(tx.in(items)))]) {
        stored = { ...tea, price: stored.price + 1 }
        await db.in(raw).put([1], stored)
        await write()
        deepStrictEqual(await db.in(items).get(1), more(stored))
      }
    }
  })

  test("new input is stripped and transformed, also if it equals the stored row", async () => {
    const fresh = { name: "tea", price: 50_000, stock: 0 }
    await db.in(raw).put([1], tea)
    await db.in(items).put([1], { name: "tea", price: 500, stock: 0 })
    expect(await db.in(items).get(1)).toEqual(fresh)
    const putting = db.in(items).put([1], tea)
    await (name.startsWith("strict") ? expect(putting).rejects.toThrow("plan") : putting)
    expect(await db.in(items).get(1)).toEqual(fresh)
    await db.in(items).put([1], fresh, { fresh: true })
    expect((await db.in(raw).get(1)).price).toBe(5_000_000)
  })

  test("a job passes its message on", async () => {
    const [first, second] = [queue("first", { value: schema }), queue("second", { value: schema })]
    await db.in(queue("first", { value: unchecked() })).send(tea)
    const { promise, reject, resolve } = Promise.withResolvers()
    db.in(first).consume(({ value }) => db.in(second).send(more(value)).catch(reject))
    db.in(second).consume(({ value }) => resolve(value))
    expect(await promise).toEqual(more(tea))
  })
})

const items = itemsOf(item)

test("without a transform, unknown fields and members of an enum stay at any depth", async () => {
  const table = db.in(
    itemsOf(z.strictObject({ stock: z.number(), all: z.array(z.strictObject({ state: z.enum(["new"]) })) }))
  )
  for (const all of [[{ state: "new", admin: true }], [{ state: "lost" }]]) {
    await db.in(raw).put([1], { stock: 0, all })
    await table.put([1], more(structuredClone(await table.get(1))))
    expect(await db.in(raw).get(1)).toEqual({ stock: 1, all })
  }
})

test("a value that the row has lost since the read is refused", async () => {
  await db.in(raw).put([1], tea)
  const row = await db.in(items).get(1)
  await db.in(raw).put([1], { ...tea, plan: "free" })
  await expect(db.in(items).put([1], more(row))).rejects.toThrow("the row has changed since")
  expect(await db.in(raw).get(1)).toEqual({ ...tea, plan: "free" })
})

test("a definition that is built anew for each call keeps what is passed on", async () => {
  const tableIn = (scope) => scope.in(itemsOf(ofZod(z, z.object)))
  const addOne = async (scope) => tableIn(scope).put([1], more(await tableIn(scope).get(1)))
  await db.in(raw).put([1], tea)
  await addOne(db)
  await db.transaction(addOne)
  expect(await db.in(raw).get(1)).toEqual({ ...tea, stock: 2 })
})

test("schemas beyond the bound of layouts keep what is passed on", async () => {
  await db.in(raw).put([1], tea)
  const others = Array.from({ length: 256 }, (_, n) => itemsOf(v.object({ [`f${n}`]: v.optional(v.null()) })))
  await Promise.all(others.map((other) => db.in(other).get(1)))
  await db.in(items).put([1], more(await db.in(items).get(1)))
  expect(await db.in(raw).get(1)).toEqual(more(tea))
})

test("a schema that refuses its own output says so", async () => {
  const password = z
    .string()
    .max(8)
    .transform((text) => `hash of ${text}`)
  const table = db.in(itemsOf(z.object({ password, stock: z.number() })))
  await table.put([1], { password: "secret", stock: 0 })
  const refusal = { reason: "invalid-value", field: "password", message: expect.stringContaining("its own output") }
  await expect(table.update([1], more)).rejects.toMatchObject(refusal)
  await expect(table.put([1], more(await table.get(1)))).rejects.toMatchObject(refusal)
  const error = await table.update([1], (row) => ({ ...row, password: "far too long" })).catch((reason) => reason)
  expect([error.reason, error.message.includes("its own output")]).toEqual(["invalid-value", false])
})

test("a row moves to another key, and a value that only resembles it is refused", async () => {
  await db.in(raw).put([1], tea)
  const row = await db.in(items).get(1)
  await db.in(items).insert([2], row)
  await db.transaction(async (tx) => tx.in(items).put([3], { ...(await tx.in(items).get(1)) }))
  await expect(db.in(items).put([4], more(row))).rejects.toThrow("another key")
  await db.in(items).put([5], { name: "pot", price: 500, stock: 3, plan: "paid" })
  expect(await db.in(raw).getMany([[2], [3], [4], [5]])).toEqual([
    tea,
    tea,
    undefined,
    { name: "pot", price: 50_000, stock: 3 }
  ])
})

test("objects of another collection stay under their own schema, and are input for another one", async () => {
  const [carts, orders] = ["carts", "orders"].map((name) => db.in(itemsOf(z.object({ lines: z.array(item) }), name)))
  await db.in(itemsOf(unchecked(), "carts")).put([1], { lines: [tea] })
  const { lines } = await carts.get(1)
  await orders.putMany([
    [[1], { lines }],
    [[2], { lines: [] }]
  ])
  await orders.update([2], (order) => ({ lines: [...order.lines, ...lines] }))
  expect(await orders.getMany([[1], [2]])).toEqual([{ lines: [tea] }, { lines: [tea] }])
  await db.in(itemsOf(z.object({ name: z.string() }))).put([1], lines[0])
  expect(await db.in(raw).get(1)).toEqual({ name: "tea" })
})

test("an element that moves to another array is not transformed again", async () => {
  const table = db.in(itemsOf(z.object({ open: z.array(item), done: z.array(item) })))
  await db.in(raw).put([1], { open: [tea], done: [] })
  expect(await table.update([1], (row) => ({ open: [], done: row.open.map(more) }))).toEqual({
    open: [],
    done: [more(tea)]
  })
  const add = (one) => table.update([1], (row) => ({ ...row, done: [...row.done, one] }))
  await expect(add({ name: "tea", price: 500, stock: 7 })).rejects.toMatchObject({ field: "done.1" })
  expect((await add({ name: "pot", price: 500, stock: 7 })).done[1].price).toBe(50_000)
})

test("rows beyond the memory of reads are compared with the stored ones", async () => {
  const rows = Array.from({ length: 100 }, (_, n) => [[n], { ...tea, name: "x".repeat(100_000), price: n + 1 }])
  await db.in(raw).putMany(rows)
  const changed = (all) => all.map(([key, row]) => [key, { ...row, name: "" }])
  const given = changed(await db.in(items).list().toArray())
  const putting = db.in(items).putMany(given)
  for (const [, row] of given) row.name = "changed after the call"
  await putting
  expect(await db.in(raw).list().toArray()).toEqual(changed(rows))
})

test("what a migration leaves out follows an element that moves", async () => {
  const migrations = [{ up: (all) => all.map(({ note: _, ...rest }) => rest), down: (all) => all }]
  const table = db.in(collection("items", { key: [Number], value: unchecked(), migrations }))
  const stored = [
    { id: 1, stock: 0, note: "a" },
    { name: "b", stock: 0, note: "b" }
  ]
  await db.in(raw).put([1], stored)
  await table.update([1], ([first, second]) => [second, more(first)])
  await expect(table.update([1], (all) => all.map(more))).rejects.toMatchObject({ field: "0" })
  expect(await db.in(raw).get(1)).toEqual([stored[1], more(stored[0])])
})

test("a later read of the key does not make the spread of an earlier one new input", async () => {
  await db.in(raw).put([1], tea)
  await db.transaction(async (tx) => {
    const row = await tx.in(items).get(1)
    await tx.in(items).update([1], (one) => ({ ...one, price: 7 }))
    await tx.in(items).put([1], { ...more(row), name: "pot" })
  })
  expect(await db.in(raw).get(1)).toEqual({ ...more(tea), name: "pot" })
})

test("a change may make a row equal to another row, or to an earlier version", async () => {
  const table = db.in(
    itemsOf(
      z.object({ done: z.boolean(), price: z.number() }).transform((row) => ({ ...row, price: toCents(row.price) }))
    )
  )
  await table.putMany([1, 2].map((id) => [[id], { done: false, price: 5 }]))
  for (const done of [true, false, true]) {
    for (const id of [1, 2]) {
      await table.put([id], { ...(await table.get(id)), done })
      expect(await table.get(id)).toEqual({ done, price: 500 })
    }
  }
})

test("no copy of a listed row is transformed again, and new rows with the same prices are", async () => {
  const rows = Array.from({ length: 500 }, (_, n) => [[n], { name: `tea ${n}`, price: 100 * (n + 1), stock: 0 }])
  await db.in(raw).putMany(rows)
  for (const [[n], row] of await db.in(items).list().toArray()) {
    await expect(db.in(items).put([1000 + n], more(row))).rejects.toThrow("another key")
  }
  await db.in(items).put([1000], { name: "pot", price: 100, stock: 0 })
  expect(
    await db
      .in(raw)
      .list({ from: [1000] })
      .toArray()
  ).toEqual([[[1000], { name: "pot", price: 10_000, stock: 0 }]])
})

test.each([
  ["a date", () => new Date()],
  ["a text", () => new Date().toISOString()],
  ["milliseconds", () => Date.now()],
  ["seconds", () => Math.floor(Date.now() / 1000)]
])("a put renews the time that a transform sets, as %s", async (_, now) => {
  const table = db.in(itemsOf(item.extend({ updatedAt: z.unknown().transform(now) })))
  try {
    await table.put([1], { name: "tea", price: 5, stock: 0, updatedAt: null })
    for (const change of [more, (row) => row]) {
      setSystemTime(Date.now() + 2000)
      await table.put([1], change(await table.get(1)))
      expect(await table.get(1)).toEqual({ name: "tea", price: 500, stock: 1, updatedAt: now() })
    }
  } finally {
    setSystemTime()
  }
})

test.each([
  ["a transformed value", item, tea],
  ["another unknown field", item.extend({ price: z.number() }), { ...tea, admin: true }]
])("a put that passes on %s cannot change an unknown field", async (_, schema, stored) => {
  const table = db.in(itemsOf(schema))
  await db.in(raw).put([1], stored)
  const change = async (one, options?) => one.put([1], { ...(await one.get(1)), plan: "free" }, options)
  const refusal = { reason: "invalid-value", field: "plan" }
  await expect(change(table)).rejects.toMatchObject(refusal)
  await expect(db.transaction((tx) => change(tx.in(itemsOf(schema))))).rejects.toMatchObject(refusal)
  expect(await db.in(raw).get(1)).toEqual(stored)
  await table.put([1], { ...(await table.get(1)), plan: undefined })
  expect(await db.in(raw).get(1)).toEqual({ ...stored, plan: undefined })
  await db.in(raw).put([1], stored)
  await change(table, { fresh: true })
  expect(await db.in(raw).get(1)).not.toHaveProperty("plan")
})
