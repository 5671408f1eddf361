/** An update by an older program keeps what a newer one has stored. */
import { afterAll, beforeAll, describe, expect, test } from "bun:test"
import { type } from "arktype"
import { Schema as S } from "effect"
import * as v from "valibot"
import { z } from "zod"
import { z as z3 } from "zod/v3"
import { collection, type Database, open, unchecked } from "../../../reefkv/src/index.ts"

let db: Database
beforeAll(async () => {
  db = await open()
})
afterAll(() => db.close())

/** The row as the newer program finds it after the older one's update. */
const after = async (value, stored, change) => {
  const newer = db.in(collection("rows", { key: [Number], value: unchecked() }))
  await newer.put([1], stored)
  await db.in(collection("rows", { key: [Number], value })).update([1], change)
  return newer.get(1)
}

const ofZod = (lib, object) => {
  const line = object({ sku: lib.string(), count: lib.number() })
  const state = lib.enum(["new", "paid"])
  const byName = lib.record(lib.string(), line)
  return object({ state, note: lib.string().optional(), first: line, lines: lib.array(line), byName })
}
const ofValibot = (object) => {
  const line = object({ sku: v.string(), count: v.number() })
  const [state, note] = [v.picklist(["new", "paid"]), v.optional(v.string())]
  return object({ state, note, first: line, lines: v.array(line), byName: v.record(v.string(), line) })
}
const ofArktype = (undeclared) => {
  const line = type({ ...undeclared, sku: "string", count: "number" })
  const byName = { "[string]": line }
  return type({ ...undeclared, state: "'new'|'paid'", "note?": "string", first: line, lines: line.array(), byName })
}
const ofEffect = (parseOptions) => {
  const line = S.Struct({ sku: S.String, count: S.Number })
  const [state, note] = [S.Literals(["new", "paid"]), S.optional(S.String)]
  const row = S.Struct({ state, note, first: line, lines: S.Array(line), byName: S.Record(S.String, line) })
  return S.toStandardSchemaV1(row, { parseOptions })
}
const libraries = Object.entries({
  zod: ofZod(z, z.object),
  "strict zod": ofZod(z, z.strictObject),
  "loose zod": ofZod(z, z.looseObject),
  "zod 3": ofZod(z3, z3.object),
  "strict zod 3": ofZod(z3, z3.strictObject),
  valibot: ofValibot(v.object),
  "strict valibot": ofValibot(v.strictObject),
  "loose valibot": ofValibot(v.looseObject),
  arktype: ofArktype({}),
  "strict arktype": ofArktype({ "+": "reject" }),
  "deleting arktype": ofArktype({ "+": "delete" }),
  Effect: ofEffect({}),
  "strict Effect": ofEffect({ onExcessProperty: "error" })
})
const other = { "~standard": { ...ofZod(z, z.object)["~standard"], vendor: "other" } }

const line = (sku, count = 1) => ({ sku, count, gift: `for ${sku}` })
const [a, b, c] = [line("a"), line("b"), line("c")]
const stored = { state: "new", note: "n", plan: "paid", first: a, lines: [a, b, c], byName: { b } }

describe.each([...libraries, ["another library", other]])("%s", (_, schema) => {
  test("a spread keeps unknown fields at any depth", async () => {
    const change = (row) => ({ ...row, state: "paid", lines: row.lines.map((one) => ({ ...one, count: 2 })).reverse() })
    const lines = [line("c", 2), line("b", 2), line("a", 2)]
    expect(await after(schema, stored, change)).toEqual({ ...stored, state: "paid", lines })
  })

  test("an unknown field that is set to undefined is removed", async () => {
    expect((await after(schema, stored, (row) => ({ ...row, plan: undefined }))).plan).toBeUndefined()
  })

  test("an object that moves takes its own fields along", async () => {
    const change = (row) => Object.assign(row, { first: row.lines.pop(), byName: {} })
    expect(await after(schema, stored, change)).toEqual({ ...stored, first: c, lines: [a, b], byName: {} })
  })
})

test.each(libraries)("a new member of an enum stays, and cannot be written: %s", async (_, schema) => {
  const refunded = { ...stored, state: "refunded" }
  expect(await after(schema, refunded, (row) => ({ ...row, note: "m" }))).toEqual({ ...refunded, note: "m" })
  expect(await after(schema, refunded, (row) => ({ ...row, state: "paid" }))).toEqual({ ...stored, state: "paid" })
  await expect(after(schema, refunded, (row) => ({ ...row, state: "lost" }))).rejects.toThrow("state")
  await expect(after(schema, refunded, (row) => ({ ...row, note: 1 }))).rejects.toThrow("note")
})

test("an update cannot set a field that its schema does not know", async () => {
  const change = (row) => ({ ...row, plan: "free", admin: true })
  expect(await after(ofZod(z, z.object), stored, change)).toEqual(stored)
  await expect(after(ofZod(z, z.strictObject), stored, change)).rejects.toThrow("admin")
  expect(await after(ofZod(z, z.looseObject), stored, change)).toEqual({ ...stored, plan: "free", admin: true })
})

test("an element with another id does not inherit the fields of the one that it replaces", async () => {
  const schema = z.array(z.object({ id: z.number(), done: z.boolean() }))
  const next = [{ id: 2, done: false }]
  expect(await after(schema, [{ id: 1, done: false, owner: "ada" }], () => next)).toEqual(next)
})

test("a spread element does not inherit from another one that it has come to equal", async () => {
  const change = (all) => all.map((one) => ({ ...one, n: one.n + 1 }))
  const all = [{ n: 1 }, { n: 2, admin: true }, { n: 3, tag: "c" }]
  expect(await after(z.array(z.object({ n: z.number() })), all, change)).toEqual(change(all))
})

test("unknown fields follow the elements that the schema sorts", async () => {
  const one = z.object({ sku: z.string().trim(), price: z.number() })
  const schema = z.array(one).transform((all) => all.toSorted((x, y) => x.price - y.price))
  const row = [{ sku: "b", price: 200, gift: true }]
  expect(await after(schema, row, (all) => [...all, { sku: " a", price: 1 }])).toEqual([{ sku: "a", price: 1 }, ...row])
})

test("a nested object with another id does not inherit the fields of the one that it replaces", async () => {
  const schema = z.object({ owner: z.object({ id: z.number() }) })
  expect(await after(schema, { owner: { id: 1, admin: true } }, () => ({ owner: { id: 2 } }))).toEqual({
    owner: { id: 2 }
  })
})

test("a union keeps a new variant and null, and a change of the variant drops the fields of the old one", async () => {
  const card = z.object({ by: z.literal("card"), last: z.string() })
  const payment = z.discriminatedUnion("by", [card, z.object({ by: z.literal("cash") })])
  const schema = z.object({ n: z.number(), name: z.string(), all: z.array(payment) })
  const all = [
    { by: "wire", iban: "x" },
    { by: "card", last: "1", brand: "v" }
  ]
  const row = { n: 1, name: null, all }
  expect(await after(schema, row, (old) => ({ ...old, n: 2 }))).toEqual({ ...row, n: 2 })
  expect(await after(payment, all[1], (old) => ({ ...old, by: "cash" }))).toEqual({ by: "cash" })
})

test("checks of the whole row and fallbacks do not act on a value that the schema does not know", async () => {
  const fields = { state: z.enum(["draft", "live"]).catch("draft"), n: z.number() }
  const schema = z.object(fields).refine(({ n, state }) => n >= 0 && (state !== "draft" || n === 0))
  const row = { state: "archived", n: 1 }
  expect(await after(schema, row, (old) => ({ ...old, n: 2 }))).toEqual({ ...row, n: 2 })
  await expect(after(schema, row, (old) => ({ ...old, n: -1 }))).rejects.toMatchObject({ reason: "invalid-value" })
})

test("a computed field is not taken for an unknown one", async () => {
  const schema = z
    .object({ price: z.number(), title: z.string(), isLive: z.boolean() })
    .transform((row) => (row.isLive ? { ...row, slug: row.title.toLowerCase() } : row))
  const row = { price: 500, title: "A", isLive: true, slug: "a", plan: "paid" }
  const without = ({ slug: _, ...rest }) => rest
  expect(await after(schema, row, (old) => ({ ...without(old), title: "B" }))).toEqual({
    ...row,
    title: "B",
    slug: "b"
  })
  expect(await after(schema, row, (old) => ({ ...without(old), isLive: false }))).toEqual({
    ...without(row),
    isLive: false
  })
})

test("a field that would be computed from a value that the schema does not know is refused", async () => {
  const schema = z
    .object({ state: z.enum(["a", "b"]), n: z.number() })
    .transform((row) => ({ ...row, label: `${row.state}${row.n}` }))
  await expect(after(schema, { state: "c", n: 1, label: "c1" }, (old) => ({ ...old, n: 2 }))).rejects.toThrow("state")
})

test("an array can have undefined beside unknown fields", async () => {
  const schema = z.object({ all: z.array(z.object({ n: z.number() }).optional()) })
  const all = [undefined, { n: 1, more: true }]
  expect(await after(schema, { all }, () => ({ all: [undefined, { n: 1 }] }))).toEqual({ all })
})

test("an instance of a class reaches its transform beside unknown fields", async () => {
  class Money {
    cents = 5
  }
  const schema = z.object({ price: z.number().or(z.instanceof(Money).transform(({ cents }) => cents)) })
  expect(await after(schema, { price: 1, plan: "paid" }, () => ({ price: new Money() }))).toEqual({
    price: 5,
    plan: "paid"
  })
})

test("a field that would be computed from an unknown null is refused", async () => {
  const schema = z.object({ name: z.string() }).transform(({ name }) => ({ name, length: name.length }))
  await expect(after(schema, { name: null, length: -1 }, (row) => row)).rejects.toThrow("name")
})
