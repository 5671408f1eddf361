/** A schema describes the stored value, and a write changes no field that the caller did not touch. */
import { afterEach, beforeEach, describe, expect, setSystemTime, test } from "bun:test"
import { type } from "arktype"
import { Schema as S } from "effect"
import * as v from "valibot"
import { z } from "zod"
import { z as z3 } from "zod/v3"
import { startMs, type VirtualStore, virtualStore } from "../../../../tests/product/virtualStore.ts"
import { collection, type Database, queue, unchecked } from "../../../reefkv/src/index.ts"
import { libraries } from "../collections/shapes/schemaLibraries.ts"

let world: VirtualStore
let db: Database
beforeEach(async () => {
  setSystemTime(startMs)
  world = await virtualStore()
  db = world.process()
})
afterEach(() => {
  setSystemTime()
  return world.close()
})

const define = (value, options = {}) => collection("items", { key: [Number], value, ...options })
const tableOf = (value, options = {}) => db.in(define(value, options))
const raw = () => tableOf(unchecked())
const tick = (ms = 1) => {
  setSystemTime(Date.now() + ms)
  return Date.now()
}
const untouched = (field) => ({ reason: "invalid-value", field, message: expect.stringContaining("was not changed") })

const atMost100 = {
  zod: z.number().max(100),
  zod3: z3.number().max(100),
  valibot: v.pipe(v.number(), v.maxValue(100)),
  arktype: type("number <= 100"),
  Effect: S.Number.check(S.isLessThanOrEqualTo(100))
}

describe.each(Object.entries(libraries))("%s", (name, lib) => {
  const { array, number, object, optional, standard, string, transformed, withDefault } = lib
  const rowWith = (fields) => standard(object({ name: string, ...fields }))
  const computing = (fields, compute) =>
    standard(transformed(object({ name: string, ...fields }), (row) => ({ ...row, ...compute(row) })))

  test.each([
    ["cents", number, 4.5, (euros) => euros * 100],
    ["a salted hash", string, "secret", (text) => `${text}#${crypto.randomUUID()}`],
    ["a duration that becomes a time", number, 60, (seconds) => tick() + seconds * 1_000]
  ])("each write refuses %s", async (_, input, field, convert) => {
    const value = rowWith({ field: transformed(input, convert) })
    const [table, row] = [tableOf(value), { name: "a", field }]
    await raw().put(1, { name: "a" })
    for (const write of [
      () => table.put(2, row),
      () => table.insert(2, row),
      () => table.putMany([[2, row]]),
      () => table.upsert(2, () => row),
      () => table.update(1, () => row),
      () => table.patch(1, { field }),
      () => db.in(queue("jobs", { value })).send(row)
    ]) {
      await expect(write()).rejects.toThrow(/field: the schema changes its own output.*or in onWrite/)
    }
    expect(await raw().list().values()).toEqual([{ name: "a" }])
  })

  test("a random computed field is refused, because each write would change it", async () => {
    const table = tableOf(computing({}, () => ({ id: crypto.randomUUID() })))
    await expect(table.put(1, { name: "a" })).rejects.toThrow("id: the schema changes its own output")
  })

  test("trimming and defaults pass, and computed fields follow each write", async () => {
    const fields = {
      note: transformed(string, (text) => text.trim()),
      count: withDefault(number, 1),
      price: number,
      total: optional(number)
    }
    const table = tableOf(computing(fields, ({ count, price }) => ({ total: count * price, isFree: price === 0 })))
    await table.put(1, { name: "a", note: " b ", price: 5 })
    expect(await table.get(1)).toEqual({ name: "a", note: "b", count: 1, price: 5, total: 5, isFree: false })
    expect(await table.patch(1, { count: 3 })).toMatchObject({ total: 15 })
    expect(await table.update(1, (row) => ({ ...row, price: 0 }))).toMatchObject({ total: 0, isFree: true })
  })

  const clocks = Object.entries({
    milliseconds: () => Date.now(),
    seconds: () => Math.floor(Date.now() / 1_000),
    text: () => new Date().toISOString(),
    day: () => new Date().toISOString().slice(0, 10),
    label: () => `saved at ${Date.now()}`,
    deadline: () => Date.now() + 30 * 86_400_000
  })
  test.each(clocks)("a transform may read the clock, whenever it ticks: %s", async (_, read) => {
    const declared = { at: optional(typeof read() === "number" ? number : string) }
    for (const fields of [{}, declared]) {
      // Each pattern says after which of three runs in a row the clock ticks.
      for (let pattern = 0; pattern < 8; pattern++) {
        let runs = 0
        const stamp = () => [{ at: read() }, (pattern >> (runs++ % 3)) & 1 && tick(700)][0]
        const table = tableOf(computing(fields, stamp))
        await table.put(1, { name: "a" })
        const { at } = await table.get(1)
        tick(86_400_000)
        expect((await table.patch(1, { name: "b" })).at).not.toBe(at)
        expect((await db.checkIndexes(define(computing(fields, stamp)))).faults).toBe(0)
      }
    }
  })

  const capped = (euros) => Math.min(euros * 100, 10_000)
  test.each([
    ["a field", rowWith({ price: transformed(number, capped) })],
    ["a field with a default", rowWith({ price: withDefault(transformed(number, capped), 10_000) })],
    ["the row", computing({ price: number }, ({ price }) => ({ price: capped(price) }))]
  ])("a converging transform of %s changes no old row, and checkIndexes lists the row", async (_, value) => {
    await raw().putMany([450, 10_000].map((price, id) => [id, { name: "a", price }]))
    const table = tableOf(value)
    await expect(table.patch(0, { name: "b" })).rejects.toMatchObject(untouched("price"))
    await expect(table.update(0, (row) => Object.assign(row, { name: "b" }))).rejects.toMatchObject(untouched("price"))
    await expect(table.list().patch({ name: "b" })).rejects.toMatchObject(untouched("price"))
    for (const repair of [false, true]) {
      const { examples } = await db.checkIndexes(define(value), { repair })
      expect(examples).toEqual([{ type: "invalid", key: [0], field: "price", isRepaired: false }])
    }
    expect(await raw().get(0)).toEqual({ name: "a", price: 450 })
    expect(await table.patch(1, { name: "b" })).toEqual({ name: "b", price: 10_000 })
    expect(await table.patch(0, { price: 450 })).toEqual({ name: "a", price: 10_000 })
  })

  test("an element that only moves is untouched", async () => {
    await raw().put(1, { name: "a", lines: [{ price: 450 }] })
    const table = tableOf(rowWith({ lines: array(object({ price: transformed(number, capped) })) }))
    const prepend = (row) => ({ ...row, lines: [{ price: 200 }, ...row.lines] })
    await expect(table.update(1, prepend)).rejects.toMatchObject(untouched("lines.1.price"))
  })

  test("a patch is not refused for an untouched field that violates a constraint, or is missing", async () => {
    await raw().put(1, { name: "a", size: 500, count: 1 })
    const fields = { size: atMost100[name], count: atMost100[name], added: number }
    for (const value of [rowWith(fields), computing(fields, ({ count, size }) => ({ total: count * size }))]) {
      const table = tableOf(value)
      expect(await table.patch(1, { count: 2 })).toMatchObject({ size: 500, count: 2 })
      await expect(table.patch(1, { count: 101 })).rejects.toThrow(/^items\[1\]: count: [^;]*$/)
      await expect(table.update(1, (row) => ({ ...row, added: 1 }))).rejects.toThrow("size")
    }
    expect(await raw().get(1)).toEqual({ name: "a", size: 500, count: 2, total: 1_000 })
  })

  test("a patch computes no field from a missing one", async () => {
    await raw().put(1, { name: "a", count: 1, total: 5 })
    const table = tableOf(computing({ count: number, price: number }, (row) => ({ total: row.count * row.price })))
    await expect(table.patch(1, { count: 2 })).rejects.toThrow("price")
    expect(await raw().get(1)).toEqual({ name: "a", count: 1, total: 5 })
    expect(await table.patch(1, { price: 7 })).toMatchObject({ total: 7 })
    await raw().put(2, { name: "a" })
    expect(await tableOf(computing({ price: number }, () => ({ at: tick() }))).patch(2, { name: "b" })).toEqual({
      name: "b",
      at: expect.any(Number)
    })
  })

  test("a patch that skips a field still gives the transform its defaults, and computes no NaN", async () => {
    const table = (fields, compute) => tableOf(computing({ size: atMost100[name], ...fields }, compute))
    const patched = async (...args) => {
      await raw().put(1, { name: "a", size: 500, box: {} })
      return (await table(...args).patch(1, { name: "b" })).total
    }
    expect(await patched({ count: withDefault(number, 3) }, ({ count }) => ({ total: count * 2 }))).toBe(6)
    expect(await patched({ count: optional(number) }, ({ count = 4 }) => ({ total: count * 2 }))).toBe(8)
    const nested = patched({ box: object({ count: number }) }, ({ box }) => ({ total: box.count * 2 }))
    await expect(nested).rejects.toThrow("box.count")
  })

  test("a patch stores no NaN that a migration has made, even if the field's type is not stated", async () => {
    await raw().put(1, { name: "a", price: "4,50" })
    const price = name === "Effect" ? S.Finite : number
    const migrations = [(row) => ({ ...row, price: Number(row.price) })]
    for (const value of [rowWith({ price: optional(price) }), computing({ price }, () => ({ isNew: true }))]) {
      await expect(tableOf(value, { migrations }).patch(1, { name: "b" })).rejects.toThrow(
        "after the migrations, price"
      )
    }
    expect(await tableOf(rowWith({ price }), { migrations }).patch(1, { price: 5 })).toEqual({ name: "a", price: 5 })
  })

  test("a write stores no broken result of a migration, unless it corrects the field", async () => {
    await raw().putMany([1, 2].map((id) => [id, { name: "a", price: "4,50" }]))
    const migrating = (parse) =>
      tableOf(rowWith({ price: number }), { migrations: [(row) => ({ ...row, price: parse(row.price) })] })
    const faulty = migrating((text) => Number(text) || null)
    await expect(faulty.patch(1, { name: "b" })).rejects.toThrow("after the migrations, price must be number")
    expect(await faulty.patch(2, { price: 5 })).toEqual({ name: "a", price: 5 })
    expect(await migrating((text) => Number(text.replace(",", "."))).get(1)).toEqual({ name: "a", price: 4.5 })
  })
})

test("a patch stores no invalid date from a migration, and no NaN beside an allowed one", async () => {
  await raw().put(1, { name: "a", field: "?", ratio: Number.NaN })
  for (const [type, convert] of [
    [z.date(), (text) => new Date(text)],
    [z.number(), Number]
  ]) {
    const value = z.object({ name: z.string(), field: type.optional(), ratio: z.nan() })
    const table = tableOf(value, { migrations: [(row) => ({ ...row, field: convert(row.field) })] })
    await expect(table.patch(1, { name: "b" })).rejects.toThrow("after the migrations, field")
  }
})

const [narrow, wide] = [z.object({ a: z.number() }), z.object({ a: z.number(), b: z.number() })]
const tag = { tag: z.literal("t") }
test.each([
  ["wrapped objects", [narrow.readonly(), wide.readonly()], { a: 1, b: 2 }],
  ["arrays", [narrow.array(), wide.array()], [{ a: 1, b: 2 }]],
  ["an object and a record", [narrow, z.record(z.string(), z.number())], { a: 1, b: 2 }],
  ["objects with one tag", [narrow.extend(tag), wide.extend(tag)], { tag: "t", a: 1, b: 2 }]
])("the first member of a union of %s strips no untouched field", async (_, members, field) => {
  await raw().put(1, { n: 1, field })
  const table = tableOf(z.object({ n: z.number(), field: z.union(members) }))
  await expect(table.patch(1, { n: 2 })).rejects.toThrow("b was not changed")
})

const ofEffect = (field) => S.toStandardSchemaV1(S.Struct({ n: S.Number, field }))
test.each([
  ["zod 3's trim", z3.object({ n: z3.number(), field: z3.string().trim() }), " a", "a"],
  ["zod 3's case", z3.object({ n: z3.number(), field: z3.string().toLowerCase().optional() }), "A", "a"],
  ["zod's URL", z.object({ n: z.number(), field: z.url() }), " http://a.org", "http://a.org"],
  ["zod's URL check", z.object({ n: z.number(), field: z.string().url() }), " http://a.org", "http://a.org"],
  ["valibot's tuple", v.object({ n: v.number(), field: v.tuple([v.number()]) }), [1, 2], [1]],
  ["a trim that gives the default", z3.object({ n: z3.number(), field: z3.string().trim().default("") }), " ", ""],
  ["a coercion that gives the default", z.object({ n: z.number(), field: z.coerce.number().default(0) }), "", 0],
  [
    "a piped default for null",
    v.object({ n: v.number(), field: v.pipe(v.nullish(v.number(), 0), v.finite()) }),
    null,
    0
  ],
  ["valibot's default for null", v.object({ n: v.number(), field: v.nullish(v.number(), 0) }), null, 0],
  ["arktype's record", type({ n: "number", field: { "+": "delete", "[/^a/]": "number" } }), { a: 1, b: 2 }, { a: 1 }],
  ["Effect's record", ofEffect(S.Record(S.TemplateLiteral(["a", S.String]), S.Number)), { a1: 1, b: 2 }, { a1: 1 }]
])("%s changes no untouched field", async (_, value, field, settled) => {
  await raw().put(1, { n: 1, field })
  const table = tableOf(value)
  await expect(table.patch(1, { n: 2 })).rejects.toThrow("was not changed")
  await table.patch(1, { field })
  expect(await table.patch(1, { n: 2 })).toEqual({ n: 2, field: settled })
})

test.each([
  ["zod", z, z.union, ([a, b]) => z.intersection(a, b)],
  ["valibot", v, v.union, v.intersect]
])("another member of a nested union without a tag drops no field: %s", async (_, lib, union, intersection) => {
  const [card, iban] = ["card", "iban"].map((name) => lib.strictObject({ [name]: lib.optional(lib.string()) }))
  const sides = ["card", "iban"].map((name) => lib.object({ [name]: lib.optional(lib.string()) }))
  const patch = (pay, next) => tableOf(lib.object({ pay })).patch(1, { pay: next })
  await raw().put(1, { pay: { card: "1", cvc: 7 } })
  await expect(patch(union([card, iban]), { card: "2" })).rejects.toThrow("drop the stored field pay.cvc")
  await expect(patch(intersection(sides), { iban: "2" })).rejects.toThrow("drop the stored field pay.cvc")
  await patch(union([card, iban]), { iban: "2" })
  expect(await raw().get(1)).toEqual({ pay: { iban: "2" } })
})

test("a field that only the second run adds is not taken for a default", async () => {
  const value = z.looseObject({}).transform((row) => (row.isSeen ? { ...row, isOld: true } : { ...row, isSeen: true }))
  await expect(tableOf(value).put(1, {})).rejects.toThrow("isOld: the schema changes its own output")
})

test("a patch skips a missing field whose sample a check of the row refuses", async () => {
  await raw().put(1, { name: "a" })
  const checked = z.object({ name: z.string(), age: z.number() }).refine(({ age = 18 }) => age >= 18)
  const table = tableOf(checked.transform((row) => ({ ...row, size: row.name.length })))
  expect(await table.patch(1, { name: "bo" })).toEqual({ name: "bo", size: 2 })
})

test("a computed field with a default for null is recomputed", async () => {
  await raw().put(1, { n: 1, price: 5, total: 6 })
  const fields = v.object({ n: v.number(), price: v.number(), total: v.nullish(v.number(), 0) })
  const table = tableOf(
    v.pipe(
      fields,
      v.transform((row) => ({ ...row, total: row.price * 2 }))
    )
  )
  expect(await table.patch(1, { n: 2 })).toEqual({ n: 2, price: 5, total: 10 })
})

test("brands, coercion, fallbacks, sorting and a default that zod does not validate pass", async () => {
  const table = tableOf(
    z.object({
      id: z.string().brand("id"),
      at: z.coerce.date(),
      size: z.number().catch(0),
      tags: z.array(z.string()).transform((all) => all.toSorted()),
      email: z.email().default("")
    })
  )
  await table.put(1, { id: "a", at: "2020-01-01", size: "?", tags: ["c", "b"] })
  const row = { id: "a", at: new Date("2020-01-01"), size: 0, tags: ["b", "c"], email: "" }
  expect(await table.patch(1, { size: 0 })).toEqual(row)
  const changed = await table.update(1, (old) => ({ ...old, email: "a@example.org", tags: [...old.tags, "a"] }))
  expect(changed.tags).toEqual(["a", "b", "c"])
})

const doubled = (row) => ({ ...row, total: row.count * 2 })
test.each([
  ["zod", z.strictObject({ count: z.number() }).transform(doubled)],
  ["zod3", z3.strictObject({ count: z3.number() }).transform(doubled)],
  ["valibot", v.pipe(v.strictObject({ count: v.number() }), v.transform(doubled))],
  ["arktype", type({ "+": "reject", count: "number" }).pipe(doubled)]
])("a strict object may compute a field: %s", async (_, value) => {
  const table = tableOf(value)
  await raw().put(1, { count: 1, plan: "paid" })
  for (const key of [1, 2]) {
    await table.put(key, { count: 2 })
    expect(await table.update(key, (row) => ({ ...row, count: row.count + 1 }))).toEqual({ count: 3, total: 6 })
  }
  expect(await raw().get(1)).toEqual({ count: 3, total: 6, plan: "paid" })
  await expect(table.put(3, { count: 1, typo: 1 })).rejects.toThrow("typo")
})

test("the defaults inside a default of zod 4 are stored", async () => {
  const inner = { theme: z.string().default("dark"), id: z.string().default(() => crypto.randomUUID()) }
  const table = tableOf(z.object({ name: z.string().trim(), settings: z.object(inner).default({}) }))
  await table.put(1, { name: " a" })
  expect(await raw().get(1)).toEqual({ name: "a", settings: { theme: "dark", id: expect.any(String) } })
  const converting = tableOf(
    z.object({
      cents: z
        .number()
        .transform((euros) => euros * 100)
        .default(5)
    })
  )
  await expect(converting.put(2, {})).rejects.toThrow("cents: the schema changes its own output")
})

test.each([
  ["zod", z.coerce.boolean()],
  ["zod3", z3.coerce.boolean()]
])("a coercion replaces no stored value: %s", async (name, isAdmin) => {
  await raw().put(1, { name: "a", isAdmin: "false" })
  const lib = name === "zod" ? z : z3
  const value = lib.object({ name: lib.string(), isAdmin })
  await expect(tableOf(value).patch(1, { name: "b" })).rejects.toMatchObject(untouched("isAdmin"))
  expect((await db.checkIndexes(define(value))).examples).toMatchObject([{ type: "invalid", field: "isAdmin" }])
  await tableOf(value).patch(1, { isAdmin: 0 })
  expect(await tableOf(value).patch(1, { name: "b" })).toEqual({ name: "b", isAdmin: false })
})

const [card, limited] = [{ card: "x" }, { card: "x", limit: 500 }]
test.each([
  ["zod", z.union([z.object({ card: z.string(), limit: atMost100.zod }), z.object({ card: z.string() })])],
  ["zod3", z3.union([z3.object({ card: z3.string(), limit: atMost100.zod3 }), z3.object({ card: z3.string() })])],
  ["valibot", v.union([v.object({ card: v.string(), limit: atMost100.valibot }), v.object({ card: v.string() })])],
  ["Effect", S.Union([S.Struct({ card: S.String, limit: atMost100.Effect }), S.Struct({ card: S.String })])]
])("another member of a union without a tag strips no stored field: %s", async (name, pay) => {
  const { object, standard, string } = libraries[name]
  const table = tableOf(standard(object({ name: string, pay })))
  await raw().put(1, { name: "a", pay: limited })
  await expect(table.update(1, (row) => ({ ...row, name: "b" }))).rejects.toMatchObject(untouched("pay.limit"))
  await table.update(1, (row) => ({ ...row, pay: card }))
  expect(await table.patch(1, { name: "b" })).toEqual({ name: "b", pay: card })
})

test("an element with an id keeps its untouched fields when it moves and changes", async () => {
  const lines = ["a", "B"].map((code, id) => ({ id, code, count: 1 }))
  await raw().put(1, { lines })
  const line = z.object({ id: z.number(), code: z.string().toLowerCase(), count: z.number() })
  const table = tableOf(z.object({ lines: z.array(line) }))
  const keepLast = (fields) => table.update(1, (row) => ({ lines: [{ ...row.lines[1], ...fields }] }))
  await expect(keepLast({ count: 2 })).rejects.toMatchObject(untouched("lines.0.code"))
  expect(await keepLast({ code: "C" })).toEqual({ lines: [{ id: 1, code: "c", count: 1 }] })
})

test("a fallback replaces no stored value", async () => {
  await raw().put(1, { name: "a", size: 500 })
  const table = tableOf(z.object({ name: z.string(), size: z.number().max(100).catch(0) }))
  await expect(table.patch(1, { name: "b" })).rejects.toMatchObject(untouched("size"))
})

test("a required field may be set to the current time, and a required total follows", async () => {
  const fields = z.object({ count: z.number(), total: z.number(), at: z.date().transform(() => new Date()) })
  const table = tableOf(fields.transform((row) => ({ ...row, total: row.count * 2 })))
  await raw().put(1, { count: 1, total: 7, at: new Date(0) })
  expect(await table.patch(1, { count: 2 })).toEqual({ count: 2, total: 4, at: new Date() })
})

test("an asynchronous schema is checked with the value of the call", async () => {
  const table = tableOf(z.object({ price: z.number().transform(async (euros) => euros * 100) }))
  const row = { price: 5 }
  const writing = table.put(1, row)
  row.price = 0
  await expect(writing).rejects.toThrow("price: the schema changes its own output")
})

test("a patch of a union's member skips its untouched fields, but not its tag", async () => {
  await raw().put(1, { is: "dog", size: 500, name: "a" })
  const dog = z.object({ is: z.literal("dog"), size: atMost100.zod, name: z.string() })
  const table = tableOf(z.discriminatedUnion("is", [dog.extend({ is: z.literal("cat") }), dog]))
  expect(await table.patch(1, { name: "b" })).toEqual({ is: "dog", size: 500, name: "b" })
  await expect(table.patch(1, { is: "cat" })).rejects.toThrow("size")
})

test("a counter is not taken for the clock", async () => {
  let count = 0
  const table = tableOf(z.object({ name: z.string() }).transform((row) => ({ ...row, serial: ++count })))
  await expect(table.put(1, { name: "a" })).rejects.toThrow("serial: the schema changes its own output")
})

test("a row that becomes another member of a union keeps no undeclared field", async () => {
  await raw().put(1, { is: "dog", tricks: 3 })
  const table = tableOf(
    z.discriminatedUnion("is", [z.object({ is: z.literal("cat") }), z.object({ is: z.literal("dog") })])
  )
  await table.put(1, { is: "cat" })
  expect(await raw().get(1)).toEqual({ is: "cat" })
})
