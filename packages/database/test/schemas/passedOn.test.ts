/** What a program reads and writes again stays as it was stored, and new input still gets the schema's output. */
import { afterEach, beforeEach, describe, expect, setSystemTime, test } from "bun:test"
import { deepStrictEqual } from "node:assert"
import { type } from "arktype"
import { Schema as S, SchemaGetter } from "effect"
import * as v from "valibot"
import { z } from "zod"
import { z as z3 } from "zod/v3"
import { collection, type Database, open, queue, unchecked } from "../../../reefkv/src/index.ts"

let db: Database
beforeEach(async () => {
  db = await open()
})
afterEach(() => db.close())

const rounded = (price) => Math.round(price)
const itemsOf = (value, name = "items") => collection(name, { key: [Number], value })
const raw = itemsOf(unchecked())
const ofZod = (lib, object, transform = rounded) =>
  object({ name: lib.string(), price: lib.number().transform(transform), stock: lib.number() })
const ofValibot = (object) =>
  object({ name: v.string(), price: v.pipe(v.number(), v.transform(rounded)), stock: v.number() })
const ofArktype = (undeclared) =>
  type({ "+": undeclared, name: "string", price: type("number").pipe(rounded), stock: "number" })
const ofEffect = (parseOptions) => {
  const price = S.Number.pipe(S.decode({ decode: SchemaGetter.transform(rounded), encode: SchemaGetter.passthrough() }))
  return S.toStandardSchemaV1(S.Struct({ name: S.String, price, stock: S.Number }), { parseOptions })
}
const item = ofZod(z, z.object)
const libraries = Object.entries({
  zod: item,
  "strict zod": ofZod(z, z.strictObject),
  "asynchronous zod": ofZod(z, z.object, async (price) => rounded(price)),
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

describe.each(libraries)("%s", (_, schema) => {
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
        deepStrictEqual(await db.in(raw).get(1), more(stored))
      }
    }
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

test("a definition that is built anew for each call keeps what is passed on", async () => {
  const tableIn = (scope) => scope.in(itemsOf(ofZod(z, z.object)))
  const addOne = async (scope) => tableIn(scope).put([1], more(await tableIn(scope).get(1)))
  await db.in(raw).put([1], tea)
  await addOne(db)
  await db.transaction(addOne)
  expect(await db.in(raw).get(1)).toEqual({ ...tea, stock: 2 })
})

test("many large rows are compared with the stored ones", async () => {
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

test.each([
  ["a date", () => new Date()],
  ["a text", () => new Date().toISOString()],
  ["milliseconds", () => Date.now()],
  ["seconds", () => Math.floor(Date.now() / 1000)]
])("a put renews the time that a transform sets, as %s", async (_, now) => {
  const table = db.in(itemsOf(item.extend({ updatedAt: z.unknown().transform(now) })))
  try {
    await table.put([1], { name: "tea", price: 499.9, stock: 0, updatedAt: null })
    for (const change of [more, (row) => row]) {
      setSystemTime(Date.now() + 2000)
      await table.put([1], change(await table.get(1)))
      expect(await table.get(1)).toEqual({ name: "tea", price: 500, stock: 1, updatedAt: now() })
    }
  } finally {
    setSystemTime()
  }
})
